module.exports = { transform: { "\\.js$": "@swc/jest" }, setupFilesAfterEnv: ["trinamo/jest"], testTimeout: 60_000 };
