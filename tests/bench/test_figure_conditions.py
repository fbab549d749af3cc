"""The performance page names its version and machine once, and again only for a table that has others."""

import re

from figures import run


def shown(page):
    return re.findall(r"\*(\w+)\.\*", page)


def test_a_table_shows_its_conditions_only_if_they_differ_from_the_page():
    page = "Unless a table names others, these are the conditions: none\n\n"
    page += "".join(f"<!-- figures: {name} -->\n<!-- end of figures -->\n" for name in "abc")
    page = run.with_conditions_once(run.filled(page, dict.fromkeys("abc", "table\n\n*Old.*")))
    assert shown(page) == ["Old"]
    for name, expected in ("a", ["Old", "New"]), ("b", ["New", "Old"]), ("c", ["New"]):
        page = run.with_conditions_once(run.filled(page, {name: "table\n\n*New.*"}))
        assert shown(page) == expected


def test_the_performance_page_has_the_line_for_its_conditions():
    page = run.PAGE.read_text(encoding="utf-8")
    assert run.PAGE_CONDITIONS.search(page)
    assert run.with_conditions_once(page) == page
