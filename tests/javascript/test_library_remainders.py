"""If a library reads the unprocessed part of a batch, the advice names it."""

import re

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

SOURCE = """
import { DynamoDBClient } from "@aws-sdk/client-dynamodb";
import { DynamoDBDocument } from "@aws-sdk/lib-dynamodb";
import { Entity } from "electrodb";

const client = DynamoDBDocument.from(new DynamoDBClient({}));
export const Note = new Entity(
  {
    model: { service: "pad", entity: "note", version: "1" },
    attributes: { name: { type: "string" } },
    indexes: { byName: { pk: { field: "id", composite: ["name"], template: "${name}" } } },
  },
  { client, table: "notes" },
);

export async function throughLibrary(names) {
  const { data } = await Note.get(names.map((name) => ({ name }))).go();
  return data.length;
}

export async function direct(names) {
  const response = await client.batchGet({ RequestItems: { notes: { Keys: names.map((id) => ({ id })) } } });
  void response.UnprocessedKeys;
  return response.Responses.notes.length;
}
"""
TEST = """
import { direct, Note, throughLibrary } from "../src/pad.js";

const names = ["a", "b", "c"];
beforeAll(() => Note.put(names.map((name) => ({ name }))).go());
test("library", async () => expect(await throughLibrary(names)).toBe(3));
test("direct", async () => expect(await direct(names)).toBe(3));
"""


def test_the_advice_names_a_library_only_if_that_has_read_the_remainder(workspace):
    project = Project(workspace, PROJECT)
    (project.folder / "src/pad.js").write_text(SOURCE)
    (project.folder / "test/pad.test.js").write_text(TEST)
    output = project.run("trinamo", "run", "--chaos-only=unprocessed_keys", "--", "vitest", "run", "pad")
    readers = re.findall(r"The (library \w+|code or a spy) read", " ".join(output.split()))
    assert sorted(readers) == ["code or a spy", "library electrodb"], output
