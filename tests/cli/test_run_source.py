"""What `trinamo run --chaos` reads in the code around a request. In each sample, `@N` marks the Nth line of the stack."""

import re

import pytest

from trinamo.findings.model import Location
from trinamo.findings.testcode import TestCode
from trinamo.server.layers.sources import Sources

CURSOR = re.compile("cursor|LastEvaluatedKey", re.IGNORECASE)
NEIGHBOR = "\nfunction other() {\n  return page.LastEvaluatedKey;\n}\n"


def stack(folder, text, name="code.ts"):
    (folder / name).write_text(re.sub(r" @\d", "", text))
    marks = {
        int(found[1]): at
        for at, line in enumerate(text.split("\n"), 1)
        if (found := re.search(r" @(\d)", line))
    }
    return [Location(name, marks[each]) for each in sorted(marks)]


DROPS = {
    "members": "export async function list(id: string) {\n  const res = await db.send(q); @1\n  return res.Items ?? [];\n}",
    "comment": "async function list() {\n  // TODO: LastEvaluatedKey\n  const { Items = [] } = await db.send(q); @1\n  return Items;\n}",
    "picked": "const list = async (id) => {\n  return (await db.send(q)).Items; @1\n};",
    "typed": "export const list = async (\n  id: string,\n): Promise<Order[]> => {\n  const out: Output = await db.send( @1\n    new Query({}),\n  );\n  return out?.Items;\n};",
    "method": "class Orders {\n  async list(\n    id: string,\n  ): Promise<Order[]> {\n    if (id) {\n      const res = await this.db\n        .send(q); @1\n"
    "      return res.Items;\n    }\n  }\n\n  page(cursor) {\n    return cursor;\n  }\n}",
    "object": "export const repo = {\n  list: async (id) => {\n    const r = await db.send(q); @1\n    return r.Items;\n  },\n  page: async (cursor) => {},\n};",
    "caller": "async function page() {\n  const r = await db.send(q); @1\n  return { items: r.Items, cursor: r.LastEvaluatedKey };\n}\n"
    "async function list() {\n  const { items } = await page(); @2\n  return items;\n}",
    "wrapper": "function query(q) {\n  return db.send(q); @1\n}\nasync function list() {\n  const r = await query(q); @2\n  return r.Items;\n}",
    "java": "class Orders {\n    public List<Order> list(String id) {\n        QueryResponse response = db.query(request); @1\n"
    "        return response.items();\n    }\n    Object cursor() {\n    }\n}",
    "go": "func (s *Store) List(id string) ([]Order, error) {\n\tout, err := s.db.Query(ctx, in) @1\n\treturn decode(out.Items), err\n}",
}
PASSES_ON = {
    "named": "async function page() {\n  const res = await db.send(q); @1\n  return { items: res.Items, next: res.LastEvaluatedKey };\n}",
    "whole": "async function page() {\n  const res = await db.send(q); @1\n  return res;\n}",
    "helper": "async function page() {\n  const res = await db.send(q); @1\n  return toPage(res);\n}",
    "spread": "async function page() {\n  const res = await db.send(q); @1\n  return { ...res, Items: res.Items.map(f) };\n}",
    "rest": "async function page() {\n  const { Items, ...rest } = await db.send(q); @1\n  return rest;\n}",
    "returned": "async function page() {\n  return await db.send( @1\n    new Query({}),\n  );\n}",
    "argument": "async function page() {\n  return toPage(\n    await db.send(q), @1\n  );\n}",
    "list": "async function both() {\n  const [one, other] = await Promise.all([page(), get()]); @1\n  return one;\n}",
    "pushed": "async function page() {\n  pages.push(await db.send(q)); @1\n}",
    "field": "class A {\n  async load() {\n    this.page = await db.send(q); @1\n  }\n}",
    "block": "async function page() {\n  if (id) {\n    res = await db.send(q); @1\n  }\n  return res.LastEvaluatedKey;\n}",
    "outer variable": "async function page() {\n  let res;\n  try {\n    res = await db.send(q); @1\n  } finally {\n  }\n  return res;\n}",
    "callback": "async function pages(ids) {\n  const all = await Promise.all(\n    ids.map(async (id) => {\n      return db.send(q); @1\n    }),\n  );\n  return all;\n}",
}


@pytest.mark.parametrize("name", DROPS)
def test_a_function_that_neither_names_the_cursor_nor_hands_the_response_over_drops_it(tmp_path, name):
    lines = stack(tmp_path, DROPS[name] + NEIGHBOR)
    assert Sources(tmp_path).dropped_at(lines, CURSOR) == lines[-1]


@pytest.mark.parametrize("name", PASSES_ON)
def test_other_functions_pass_the_cursor_on(tmp_path, name):
    assert Sources(tmp_path).dropped_at(stack(tmp_path, PASSES_ON[name]), CURSOR) is False


@pytest.mark.parametrize(
    ("body", "fails"),
    [
        ("await put(); @1\n  count += 1;\n  throw new Denied();", True),
        ("err := put() @1\n  if err != nil {\n    return err\n  }\n  return ErrDenied", True),
        ("await put(); @1\n  if (late) {\n    throw new Denied();\n  }", False),
        ("if (free) {\n    await put(); @1\n    return;\n  }\n  throw new Taken();", False),
        ("if (await put()) return; @1\n  throw new Taken();", False),
    ],
)
def test_a_function_fails_after_a_write_only_if_no_path_avoids_the_error(tmp_path, body, fails):
    assert Sources(tmp_path).fails_after(stack(tmp_path, f"function f() {{\n  {body}\n}}")) is fails


def test_nothing_is_known_of_a_file_that_is_missing_too_short_or_outside_the_project(tmp_path):
    (tmp_path / "project").mkdir()
    stack(tmp_path, DROPS["members"])
    stack(tmp_path / "project", DROPS["members"])
    sources = Sources(tmp_path / "project")
    for line in (
        Location("gone.ts", 2),
        Location("code.ts", 99),
        Location("../code.ts", 2),
        Location("a\0b", 1),
    ):
        assert sources.dropped_at([line], CURSOR) is True
        assert sources.located(line) == line


def test_a_comment_accepts_behaviors_for_the_statement_that_it_precedes_or_is_in(tmp_path):
    text = """async function f() {
      // chaos: accept small_pages, race
      // The list is short.
      const a = await db
        .send(q); @1
      await db.send(q); @2
      await db.send( @3
        new Update({}), // chaos: accept lost_answer
      );
    }"""
    accepted = [Sources(tmp_path).accepted([line]) for line in stack(tmp_path, text)]
    assert {"short_pages", "race"} <= accepted[0]
    assert accepted[1:] == [set(), {"lost_answer"}]


def test_test_files_are_known_by_their_names():
    tests = [
        "src/cart.test.ts",
        "test/helpers.ts",
        "a\\__tests__\\b.js",
        "store_test.go",
        "src/CartTest.java",
    ]
    assert all(map(TestCode().__contains__, tests))
    assert not any(
        map(TestCode().__contains__, ["src/latest.ts", "src/contests/list.ts", "src/Contest.java"])
    )
