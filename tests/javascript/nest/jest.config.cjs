const tsconfig = { target: "es2022", isolatedModules: true, experimentalDecorators: true, emitDecoratorMetadata: true, esModuleInterop: true };

module.exports = { transform: { "\\.ts$": ["ts-jest", { tsconfig }] }, setupFilesAfterEnv: ["trinamo/jest"], testTimeout: 60_000 };
