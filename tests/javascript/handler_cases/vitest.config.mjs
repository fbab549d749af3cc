export default { test: { hookTimeout: 60_000, setupFiles: ["trinamo/vitest"] } };
