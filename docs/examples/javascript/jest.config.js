module.exports = {
  preset: "ts-jest",
  testMatch: ["<rootDir>/test/*.test.ts"],
  setupFilesAfterEnv: ["trinamo/jest"],
};
