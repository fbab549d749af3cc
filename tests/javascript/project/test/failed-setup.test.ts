beforeAll(() => Promise.reject(new Error("as planned")));

test("does not run", () => {});
