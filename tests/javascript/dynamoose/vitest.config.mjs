export default { test: { globals: true, setupFiles: ["trinamo/vitest"], testTimeout: 60_000 } };
