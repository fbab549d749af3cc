const tsconfig = { isolatedModules: true, esModuleInterop: true, module: "commonjs" };
const transforms = {
  ts: ["ts-jest", { tsconfig: { ...tsconfig, target: "es2022" } }],
  "ts-es2016": ["ts-jest", { tsconfig: { ...tsconfig, target: "es2016" } }],
  "ts-esm": ["ts-jest", { useESM: true, tsconfig: { ...tsconfig, module: "esnext", target: "es2022" } }],
  babel: ["babel-jest", { presets: [["@babel/preset-env", { targets: { node: "current" } }], "@babel/preset-typescript"] }],
  swc: ["@swc/jest", {}],
};

module.exports = {
  transform: { "\\.ts$": transforms[process.env.TRANSFORM ?? "swc"] },
  extensionsToTreatAsEsm: process.env.TRANSFORM === "ts-esm" ? [".ts"] : [],
  testTimeout: 60_000,
  setupFiles: ["./offline.cjs"],
  setupFilesAfterEnv: ["trinamo/jest"],
};
