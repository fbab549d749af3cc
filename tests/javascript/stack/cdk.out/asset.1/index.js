// It stands for the bundle that CDK makes.
exports.handler = require("../../src/totals.ts").handler;
