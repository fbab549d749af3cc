"""What `trinamo run --chaos` reads in the code around a request. In each sample, `@N` marks the Nth line of the stack."""

import re

from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.testcode import TestCode
from trinamo.bugs.sources.sources import Sources


def stack(folder, text, name="code.ts"):
    (folder / name).write_text(re.sub(r" @\d", "", text))
    marks = {
        int(found[1]): at
        for at, line in enumerate(text.split("\n"), 1)
        if (found := re.search(r" @(\d)", line))
    }
    return [Location(name, marks[each]) for each in sorted(marks)]


def test_nothing_is_known_of_a_file_that_is_missing_too_short_or_outside_the_project(tmp_path):
    (tmp_path / "project").mkdir()
    stack(tmp_path, "// chaos: accept race\nawait db.send(q);")
    stack(tmp_path / "project", "// chaos: accept race\nawait db.send(q);")
    sources = Sources(tmp_path / "project")
    for line in (
        Location("gone.ts", 2),
        Location("code.ts", 99),
        Location("../code.ts", 2),
        Location("a\0b", 1),
    ):
        assert not sources.accepted([line])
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
