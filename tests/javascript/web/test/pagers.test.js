// Each test gets a new copy of the SDK under Jest.
beforeEach(() => void (globalThis.vi ?? jest).resetModules());

test.each(["firstOfPaginator", "keepsCursor", "keepsPage"])("%s", async (name) => {
  const { Pager, firstOfPaginator } = await import("../src/pagers.js");
  const { post } = await import("../src/table.js");
  await post("1");
  await post("2");
  expect(await (name === "firstOfPaginator" ? firstOfPaginator() : new Pager()[name]())).toHaveLength(2);
});

test("two correct loops over one range", async () => {
  const { twiceAtOnce } = await import("../src/pagers.js");
  await (await import("../src/table.js")).post("1");
  expect(await twiceAtOnce("tea")).toHaveLength(2);
});
