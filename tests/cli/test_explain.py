"""`trinamo explain` prints what reports point to, and no message points to a file that an installation lacks."""

import ast
import re

import pytest

from cli.calls import error_of, output_of, run_in_process
from project.sources import ROOT
from project.topics import SOURCES
from trinamo.bugs.advice.findings import AdviceRule
from trinamo.bugs.chaos.rules import KINDS

OF_THE_REPOSITORY = re.compile(r"\bdocs/\w|\]\(\.\./|\b(ARCHITECTURE|CHANGELOG|CONTRIBUTING|rules)\.md")


def explained(topic):
    return "\n".join(output_of("explain", topic))


def listed():
    """Return the description of each topic."""
    return dict(line.split(None, 1) for line in output_of("explain") if line.startswith("  "))


def test_the_list_says_what_each_topic_is_about():
    assert listed()["race"] == "a second caller runs between a read and a write"
    assert listed()["hot-key"] == "One partition key gets most requests"
    assert "Retries transactions" in listed()["transact.mjs"]


def test_every_rule_of_chaos_and_the_adviser_is_explained():
    assert {*KINDS, *(rule.id for rule in AdviceRule), "transact.py", "transact.mjs"} == set(listed())
    assert all(map(explained, listed()))
    race = explained("race")
    assert race.startswith(f"# race\n\n{KINDS['race'].why}")
    assert "def reserve(" in race
    assert "def book_room(" in race  # in the last subsection
    assert "trinamo explain race" in explained("read-then-write")
    assert "trinamo explain transact.py" in race
    assert "replica_lag" not in race
    assert "1,000 write units" in explained("hot-key")


def test_an_alias_prints_each_rule_that_it_stands_for():
    assert explained("fail_after") == explained("lost-answer") == explained("lost_answer")
    assert explained("unprocessed") == f"{explained('unprocessed_items')}\n\n{explained('unprocessed_keys')}"
    assert explained("hot_key") == explained("hot-key")


@pytest.mark.parametrize(
    ("topic", "suffix"), [("transact", "py"), ("transact.py", "py"), ("transact.mjs", "mjs")]
)
def test_the_output_for_a_helper_is_its_file(topic, suffix):
    saved = run_in_process("explain", topic).stdout.splitlines()
    assert saved == (ROOT / SOURCES[f"transact.{suffix}"]).read_text().splitlines()


def test_an_unknown_topic_gets_a_suggestion():
    assert error_of("explain", "stale_read", status=2).endswith("Did you mean 'stale_reads'?\n")
    assert error_of("explain", "zzz", status=2).endswith("'trinamo explain' lists them.\n")


def messages(source):
    """Yield the strings of a module, with the docstrings of commands, which are their help."""
    nodes = list(ast.walk(ast.parse(source)))
    commands = [
        each for each in nodes if "click." in "".join(map(ast.unparse, getattr(each, "decorator_list", ())))
    ]
    docstrings = {each.value for each in nodes if isinstance(each, ast.Expr)}
    yield from (ast.get_docstring(each) or "" for each in commands)
    yield from (
        str(each.value) for each in nodes if isinstance(each, ast.Constant) and each not in docstrings
    )


@pytest.mark.slow
def test_no_message_names_a_file_of_the_repository_or_an_unknown_topic():
    texts = [explained(topic) for topic in listed()]
    for path in ROOT.glob("*/trinamo/**/*.py"):
        source = path.read_text(encoding="utf-8")
        if OF_THE_REPOSITORY.search(source) or "trinamo explain" in source:
            texts += messages(source)
    for folder, pattern in ("client/javascript/src", "*ts"), ("tools/trinamo/console/assets", "*.js"):
        for path in (ROOT / folder).rglob(f"{pattern}"):
            if path.is_file():
                texts += re.sub(
                    r"/\*.*?\*/|// [^\n]*", "", path.read_text(encoding="utf-8"), flags=re.S
                ).splitlines()
    assert [each for each in texts if OF_THE_REPOSITORY.search(each)] == []
    for topic in set(re.findall(r"trinamo explain ([a-z][\w.-]*\w)", "\n".join(texts))):
        assert explained(topic)
