"""A repeat of an async iterator's step would use up its values, so chaos leaves such steps alone."""

import pytest

from javascript.test_repeats import chaos
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

SOURCE = """
import { increment } from "./entries";
import { db } from "./notes";

export async function* lookUp(ids: string[]) {
  for (const id of ids) yield (await db.get({ TableName: "notes", Key: { id } })).Item?.id;
}

export const cursor = {
  async next() {
    await db.update(increment("position"));
  },
};
"""
TESTS = """
import { cursor, lookUp } from "../src/steps";

test("a generator", async () => {
  const seen = [];
  for await (const id of lookUp(["init", "other", "init"])) seen.push(id);
  expect(seen).toEqual(["init", undefined, "init"]);
});

test("another method with that name", async () => {
  await cursor.next();
});
"""


def test_a_compiled_async_generator_keeps_its_values(project):
    (project.folder / "src/steps.ts").write_text(SOURCE)
    (project.folder / "test/steps.test.ts").write_text(TESTS)
    output = chaos(project, "lost_answer", "jest", "steps", TRANSFORM="ts-es2016")
    assert "failed only there" not in output, output
    assert "could not restore" not in output, output
    assert "src/steps.ts:11: confirmed" in output, "the other method is still repeated"
