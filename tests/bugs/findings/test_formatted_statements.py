"""A baseline tells apart requests whose lines a formatter has made equal. In each sample, `@` marks the line of a finding."""

import json

import pytest

from trinamo.bugs.findings.baseline import Baseline, KnownFinding
from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.sources.sources import Sources

SENT = """await db.send( @
    new UpdateCommand({ Key: { id }, UpdateExpression: "ADD likes :n" }),
  );"""
CHAINED = """await Post.update({
    id,
  })
    .add({
      likes: 1,
    })
    .go(); @"""
CLOSED = """await Post.create({
    text: ":) likes",
  }).go(); @"""
FORMATTED = pytest.mark.parametrize("bug", [SENT, CHAINED, CLOSED], ids=["sent", "chained", "closed"])


@pytest.fixture
def findings(tmp_path):
    def in_function(*statements):
        text = "\n  ".join(["export async function like(id) {", *statements]) + "\n}\n"
        (tmp_path / "posts.ts").write_text(text.replace(" @", ""))
        numbers = [number for number, line in enumerate(text.split("\n"), 1) if " @" in line]
        lines = [Sources(tmp_path).located(Location("posts.ts", each, "like")) for each in numbers]
        return [Finding("lost_answer", True, "", "", "", lines=(each,)) for each in lines]

    return in_function


def known(recorded, later, *, is_old=False):
    tree = json.loads(Baseline((KnownFinding.of(each), True) for each in recorded).dump())
    for entry in tree["findings"] if is_old else ():
        entry.pop("statement", None)
    baseline = Baseline.parse(json.dumps(tree))
    return [Finding.of(json.loads(json.dumps(each.tree()))) in baseline for each in later]


@FORMATTED
def test_an_entry_follows_its_statement_past_a_new_request(findings, bug):
    other = bug.replace("likes", "views")
    assert known(findings(bug), findings(other, bug)) == [False, True]
    assert known(findings(other.replace(" @", ""), bug), findings(bug, other)) == [True, False]


@FORMATTED
def test_a_copy_of_a_recorded_statement_is_new(findings, bug):
    assert known(findings(bug), findings(bug, bug)) == [True, False]


@FORMATTED
@pytest.mark.parametrize("is_old", [False, True])
def test_an_edit_of_another_line_of_the_statement_leaves_it_known(findings, bug, is_old):
    assert known(findings(bug), findings(bug.replace("likes", "stars")), is_old=is_old) == [True]


@FORMATTED
def test_an_entry_without_a_statement_still_counts_equal_lines(findings, bug):
    both = findings(bug.replace("likes", "views"), bug)
    assert known(both[1:], both, is_old=True) == [False, True]


@pytest.mark.parametrize(
    ("long", "short"),
    [
        (SENT, "await db.send(new UpdateCommand({Key: {id}, UpdateExpression: 'ADD likes :n'})) @"),
        (CHAINED, "await Post.update({ id }).add({ likes: 1 }).go(); @"),
    ],
)
def test_a_reformatted_statement_is_known(findings, long, short):
    assert known(findings(long), findings(short)) == [True]
    assert known(findings(short), findings(long), is_old=True) == [True]


def test_a_report_has_the_statement_on_one_line(findings):
    assert [each.lines[0].statement for each in findings(SENT, CHAINED, CLOSED)] == [
        'await db.send(new UpdateCommand({ Key: { id }, UpdateExpression: "ADD likes :n" }));',
        "await Post.update({ id }).add({ likes: 1 }).go();",
        'await Post.create({ text: ":) likes" }).go();',
    ]
