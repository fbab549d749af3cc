const { withEffect, withErrorFile, withScratchFile } = require("./counter.js");

test("file", async () => void (await withEffect("file")));
test("promise", async () => void (await withEffect("promise")));
test("callback", async () => void (await withEffect("callback")));
test("child", async () => void (await withEffect("child")));
test("state", async () => void (await withEffect("state")));
test("scratch", async () => void (await withScratchFile()));
test("error", async () => void (await withErrorFile()));
