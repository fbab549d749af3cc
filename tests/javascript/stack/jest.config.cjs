module.exports = { transform: {}, testTimeout: 60_000, setupFilesAfterEnv: ["trinamo/jest"] };
