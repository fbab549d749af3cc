"""One finding for each bug, at the line of its fix, in every form of the report."""

import json
from html.parser import HTMLParser
from itertools import permutations
from pathlib import PurePosixPath, PureWindowsPath

import attrs
import pytest

from trinamo.bugs.findings.baseline import Baseline
from trinamo.bugs.findings.model import Finding, Location, Step
from trinamo.bugs.findings.paths import Roots
from trinamo.bugs.findings.report import Report
from trinamo.bugs.findings.text import report_lines
from trinamo.bugs.sources.report_files import html_text, roots_of, sarif_text

CODE = {
    "raw": "return table.query(**request)",
    "rows": 'return table.query(**request)["Items"]',
    "both": "save(load() + 1)",
    "pipe": "state = stage(state)",
    "each": "stage.apply(state)",
    "timed": "return function(*args, **kwargs)",
}


def stack(text, path="inn.py"):
    """`text` has a word function:line for each frame, the innermost first."""
    frames = [each.split(":") for each in text.split()]
    return tuple(Location(path, int(line), name, CODE.get(name, f"code {line}")) for name, line in frames)


def found(kind, lines, origin="", *, path="inn.py", confirmed=True, **fields):
    stacks = {"lines": stack(lines, path), "origin": stack(origin, path)}
    return Finding(kind, confirmed, "Title", "evidence", f"Fix {kind}.", **stacks, **fields)


def report_of(findings, baseline=None, roots=Roots()):
    report = Report(baseline, roots)
    for each in findings:
        report.add(each)
    return report


def update(expression):
    return {"request": "UpdateItem {...", "updates": (expression,)}


def in_pipeline(step, caller):
    return found("race", f"save:5 {step} pipe:50 {caller}", f"load:3 find:21 pipe:50 {caller}")


def stale_read_of(race):
    return attrs.evolve(race, kind="stale_reads", lines=race.origin, related=race.lines[:2])


def mismatch(caller, fix):
    return attrs.evolve(found("table_mismatch", f"rows:1 {caller}", confirmed=False), fix=fix)


def too_large(operation, callers, read):
    return found("rejected_request", f"send:1 {callers}", request=f"{operation} {{...", related=stack(read))


CHECK_IN, CHECK_OUT = in_pipeline("occupy:31", "arrive:60"), in_pipeline("vacate:41", "leave:70")
BOOK = found("race", "send:1 save:5 book:12 route:90", "send:1 load:3 book:10 route:90")
CANCEL = found("race", "send:1 save:5 cancel:22 route:91", "send:1 load:3 cancel:20 route:91")
STALE = [attrs.evolve(each, kind="stale_reads", lines=each.origin) for each in (BOOK, CANCEL)]
CASES = {
    "two races through helpers": ([BOOK, CANCEL, *STALE], "race:12 race:22"),
    "two stale reads through helpers": (STALE, "stale_reads:10 stale_reads:20"),
    "a stale read in its own helper": (
        [found("stale_reads", "load:3 a:9", related=stack("a:8"))],
        "stale_reads:3",
    ),
    "a race on a GSI": ([BOOK, attrs.evolve(STALE[0], kind="index_lag")], "index_lag:10"),
    "a GSI before two writes": (
        [found("index_lag", "load:3 a:7 b:30", "load:3 a:7 b:30", related=stack("save:5 a:8 c:20 b:31"))],
        "index_lag:7",
    ),
    "advice about the GSI": ([BOOK, attrs.evolve(STALE[0], kind="index_lag", confirmed=False)], "race:12"),
    "one race with two callers": (
        [found("race", f"a:2 {each}", f"a:1 {each}") for each in ("b:7", "c:9")],
        "race:2",
    ),
    "a read and a write on one line": ([found("race", "save:5 both:7 b:9", "load:3 both:7 b:9")], "race:7"),
    "two races behind a runner of steps": ([CHECK_IN, CHECK_OUT], "race:31 race:41"),
    "their shared step reads stale data": (
        [CHECK_IN, CHECK_OUT, *map(stale_read_of, (CHECK_IN, CHECK_OUT))],
        "race:31 race:41",
    ),
    "one step in three pipelines": (
        [in_pipeline("occupy:31", f"desk{line}:{line}") for line in (60, 61, 62)],
        "race:31",
    ),
    "a step with a decorator": ([in_pipeline("occupy:31 timed:55", "arrive:60")], "race:31"),
    "steps are objects": (
        [found("race", "Occupy.apply:31 each:50 a:60", "Find.apply:21 each:50 a:60")],
        "race:31",
    ),
    "a GSI behind a runner": (
        [
            found(
                "index_lag", read, read, related=stack(f"occupy:31 pipe:50 {caller}"), rule="index-as-guard"
            )
            for caller in ("a:60", "b:70")
            for read in [f"load:3 find:21 pipe:50 {caller}"]
        ],
        "index_lag:21",
    ),
    "callers need different indexes": (
        [mismatch("a:7", "Add A."), mismatch("b:9", "Add B.")],
        "table_mismatch:7 table_mismatch:9",
    ),
    "callers need one index": ([mismatch("a:7", "Add A."), mismatch("b:9", "Add A.")], "table_mismatch:1"),
    "one request has two mismatches": (
        [mismatch("", "Add A."), mismatch("", "Add B.")],
        "table_mismatch:1 table_mismatch:1",
    ),
    "a wrapper of all requests": ([BOOK, found("lost_answer", "send:1 tip:40")], "race:12 lost_answer:40"),
    "a dispatcher": ([found("race", "run:2 a:8", "run:1 a:7")], "race:8"),
    "callers that change with an await": ([found("race", "a:2 b:7", "a:1 :8 b:8", path="inn.ts")], "race:2"),
    "a helper drops the cursor": (
        [found("short_pages", "rows:1 a:7"), found("short_pages", "rows:1 b:9")],
        "short_pages:1",
    ),
    "its callers drop the cursor": (
        [found("short_pages", "raw:1 a:7"), found("short_pages", "raw:1 b:9")],
        "short_pages:7 short_pages:9",
    ),
    "callers write the expressions": (
        [found("lost_answer", f"edit:1 a:{line}", **update(f"ADD n{line} :n")) for line in (7, 9)],
        "lost_answer:7 lost_answer:9",
    ),
    "callers fill a transaction": (
        [
            too_large("TransactWriteItems", "vacate:12 a:60", "rows:3 vacate:10"),
            too_large("TransactWriteItems", "vacate:12 b:70", "rows:3 vacate:10"),
            too_large("TransactWriteItems", "bill:22", "rows:3 bill:20"),
        ],
        "rejected_request:12 rejected_request:22",
    ),
    "a helper can split a batch": (
        [too_large("BatchWriteItem", f"a:{line + 2}", f"rows:3 a:{line}") for line in (10, 20)],
        "rejected_request:1",
    ),
    "two bugs in one request": (
        [found("short_pages", "a:1"), found("index_lag", "a:1")],
        "index_lag:1 short_pages:1",
    ),
    "advice across two races": (
        [
            found("race", "a:2", "a:1"),
            found("race", "a:4", "a:3"),
            found("race", "a:4", "a:1", confirmed=False),
        ],
        "race:2 race:4",
    ),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_bugs_and_their_lines_do_not_depend_on_the_order_of_tests(case):
    findings, expected = CASES[case]
    for order in permutations(findings):
        report = report_of(order)
        assert " ".join(f"{bug.first.kind}:{bug.line.line}" for bug in report.new()) == expected
        assert report_of(findings, Baseline.parse(report.as_baseline().dump())).new() == []


def test_read_that_feeds_two_writes_fails_one_test():
    report = Report()
    assert [report.add(found("race", f"book:{line}", "load:3 book:10")) for line in (12, 14)] == [True, False]
    [bug] = report.new()
    assert [each.line for each in bug.locations] == [12, 3, 10, 14]


def test_baseline_does_not_hide_another_race_through_the_same_helpers():
    [bug] = report_of([BOOK, CANCEL], report_of([BOOK]).as_baseline()).new()
    assert bug.first == CANCEL


def test_baseline_of_one_step_does_not_hide_another_step_of_the_same_caller():
    other = in_pipeline("vacate:41", "arrive:60")
    [bug] = report_of([CHECK_IN, other], report_of([CHECK_IN]).as_baseline()).new()
    assert bug.first == other


def counter(callers, name):
    return found("lost_answer", f"send:1 edit:5 {callers}", **update(f"ADD {name} :n"))


@pytest.mark.parametrize(
    ("recorded", "later", "is_new"),
    [
        (counter("view:10", "views"), counter("pay:20", "paid"), True),
        (counter("", "views"), counter("pay:20", "paid"), True),
        (counter("view:10", "views"), counter("view:10 route:90", "views"), False),
        (counter("view:10 route:90", "views"), counter("view:11", "visits"), False),
        (
            counter("view:10", "views"),
            attrs.evolve(counter("renamed:10", "views"), request="", updates=()),
            False,
        ),
        (
            found("throttle", "a:1 b:5 c:9", request="Query"),
            found("throttle", "a:1 b:5 d:20", request="Scan"),
            True,
        ),
        (
            found("race", "a:1 b:5 c:9", request="PutItem"),
            found("race", "a:1 b:5 d:20", request="UpdateItem"),
            False,
        ),
        (found("short_pages", "a:1 b:5 c:9"), found("empty_pages", "a:1 b:5 d:20", helpers=2), True),
        (found("short_pages", "a:1 b:5 c:9"), found("short_pages", "a:1 b:5 c:9 d:20", helpers=2), False),
        (found("short_pages", "a:1 b:5 c:9"), found("short_pages", "a:1 b:5 d:20"), False),
    ],
)
def test_baseline_hides_only_the_recorded_bug_behind_nested_wrappers(recorded, later, is_new):
    roots = Roots(PurePosixPath("/ci/api"), PurePosixPath("/ci"))
    baseline = Baseline.parse(report_of([recorded], roots=roots).as_baseline().dump())
    report = report_of([recorded, later], baseline, roots)
    assert [bug.first for bug in report.new()] == [later] * is_new
    assert report_of([recorded, later], Baseline.parse(report.as_baseline().dump()), roots).new() == []


def test_new_bug_behind_a_known_wrapper_is_shown_at_its_caller():
    known, new = counter("view:10", "views"), counter("pay:20", "paid")
    report = report_of([known, new], report_of([known]).as_baseline())
    assert [bug.line.function for bug in (*report.new(), *report.known())] == ["pay", "view"]


@pytest.mark.parametrize(
    ("function", "line", "caller", "kind"),
    [("send", 1, "save", "race"), ("save", 5, "book", "race"), ("load", 3, "book", "stale_reads")],
)
@pytest.mark.parametrize(("then", "now"), [("inn.py", "inn.py"), ("/laptop/lib/inn.py", "/ci/lib/inn.py")])
def test_baseline_of_version_0_4_still_matches(function, line, caller, kind, then, now):
    entry = {"path": then, "function": function, "code": f"code {line}", "occurrence": 0, "kind": kind}
    baseline = Baseline.parse(
        json.dumps({"version": 1, "findings": [entry | {"caller": f"{then} {caller}"}]})
    )
    findings = [BOOK.with_paths(lambda _: now), BOOK.with_paths(lambda _: "copy/inn.py")]
    report = report_of(findings, baseline, Roots(PurePosixPath("/ci/api"), PurePosixPath("/ci")))
    assert [bug.place for bug in report.new()] == ["copy/inn.py:12"]


def test_files_for_ci_have_paths_from_the_repository(tmp_path):
    (tmp_path / "api").mkdir()
    for name in ".git", "api/stack.yaml":
        (tmp_path / name).touch()
    shared = found("lost_answer", "a:1", path=str(tmp_path.resolve() / "lib/db.py"))
    report = report_of([BOOK, shared, found("hot-key", "", table="rooms")], roots=roots_of(tmp_path / "api"))
    results = json.loads(sarif_text(report, [], ["x" * 5000, __file__, "stack.yaml"]))["runs"][0]["results"]
    files = [each["locations"][0]["physicalLocation"]["artifactLocation"]["uri"] for each in results]
    assert files == ["api/inn.py", "lib/db.py", "api/stack.yaml"]
    entries = json.loads(report.as_baseline().dump())["findings"]
    assert [each["path"] for each in entries] == ["api/inn.py", "lib/db.py", "rooms"]


def test_a_text_names_a_file_outside_the_project_as_its_headline_does():
    finding = found("race", "save:5", path="/ci/lib/db.py")
    texts = {
        "evidence": "after /ci/lib/db.py:3 read /ci/a",
        "fix": "Edit (/ci/my stack.yaml:9) and /opt/ci/b.py:1",
    }
    roots = Roots(PurePosixPath("/ci/api"), PurePosixPath("/ci"))
    [bug] = report_of([attrs.evolve(finding, **texts)], roots=roots).new()
    assert (bug.place, bug.first.evidence) == ("../lib/db.py:5", "after ../lib/db.py:3 read /ci/a")
    assert bug.first.fix == "Edit (../my stack.yaml:9) and /opt/ci/b.py:1"


def test_paths_of_windows_get_slashes():
    roots = Roots(PureWindowsPath("C:/ci/api"), PureWindowsPath("C:/ci"))
    assert [roots.in_repository(each) for each in ("a\\b.py", "D:\\b.py")] == ["api/a/b.py", "D:\\b.py"]


@pytest.mark.parametrize("count", [3, 45])
def test_terminal_has_an_index_and_explains_each_kind_once(count):
    same = "equal, " * 40
    fields = {"expected": (f"{same}2 beds",), "actual": (f"{same}1 bed",), "repeat": "pytest"}
    findings = [found("race", f"a:{line}", confirmed=line % 2 == 0, **fields) for line in range(1, count + 1)]
    lines = [each.text for each in report_lines(report_of(findings).new(), "--html", all_advice=True)]
    assert [line for line in lines if line.endswith("[race]")] == lines[:count]
    assert lines[0] == "inn.py:2: confirmed: Title [race]"
    text = "\n".join(lines)
    assert (text.count("Fix race."), text.count("beds")) == (1, 3 if count == 3 else 22)
    assert len(lines) < 210


def short_report(**fields):
    findings = [found("race", f"book:{line}", **fields) for line in range(1, 41)]
    return [each.text for each in report_lines(report_of(findings).new(), "--html", all_advice=True)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("expected", "actual", "shown"),
    [
        (("room 1", "room 2"), ("room 1",), ["missing:  room 2", "inn.py:2 in book"]),
        (("room 1",), ("room 1", "room 2"), ["extra:    room 2", "inn.py:2 in book"]),
        (("room 1",), ("room 1", "room 1"), ["expected: room 1", "actual:   room 1; room 1"]),
        (
            ("A raises Full", "inn: 1"),
            ("A returns 2", "inn: 2"),
            ["expected: inn: 1; A raises Full", "actual:   inn: 2; A returns 2"],
        ),
    ],
)
def test_a_short_report_says_which_outcome_has_more_items(expected, actual, shown):
    lines = [each.strip() for each in short_report(expected=expected, actual=actual)]
    start = lines.index("inn.py:1 in book") + 2
    assert lines[start : start + 2] == shown


def test_a_short_report_does_not_invent_a_side_that_the_finding_lacks():
    lines = [each.strip() for each in short_report(actual=("room 1",), repeat="pytest", request="PutItem")]
    start = lines.index("inn.py:1 in book") + 2
    assert lines[start : start + 2] == ["actual:   room 1", "repeat:   pytest"]


def test_a_short_report_names_other_kinds_and_finds_the_accept_comment_of_any_bug():
    findings = [found("race", f"book:{line}") for line in range(100, 140)]
    findings += [BOOK, STALE[0], found("race", "last:200", accept="# chaos: accept race")]
    lines = [each.text for each in report_lines(report_of(findings).new(), "--html")]
    assert "  inn.py:12 in book (also stale_reads)" in lines
    assert '"# chaos: accept race"' in lines[-1]


def test_a_short_report_names_the_function_of_advice_and_shows_an_accept_comment():
    lines = short_report(confirmed=False, accept="# chaos: accept race")
    assert "  inn.py:1 in book: evidence" in lines
    assert lines[-1].endswith('put a comment such as "# chaos: accept race" above its line.')


@pytest.mark.parametrize("confirmed", [True, False])
def test_a_short_report_names_the_callers_of_a_helper_in_another_file(confirmed):
    helper = found("empty_pages", "rows:1 all_rows:5", path="db.py", confirmed=confirmed)
    test = Location("test_inn.py", 3, in_test=True)
    callers = [(test,), *(stack(f"a:{line} route:{90 + line}") for line in (7, 8, 9))]
    findings = [attrs.evolve(helper, lines=helper.lines + each) for each in callers]
    findings += [found("race", f"book:{line}") for line in range(100, 140)]
    text = "\n".join(each.text for each in report_lines(report_of(findings).new(), "--html"))
    assert "  db.py:1 in rows, called from inn.py:7, inn.py:8 and 1 more" in text


def test_baseline_of_a_transaction_in_a_wrapper_covers_one_caller():
    entry = {"path": "inn.py", "function": "send", "code": "code 1", "occurrence": 0, "caller": "inn.py a"}
    text = json.dumps({"version": 1, "findings": [entry | {"kind": "rejected_request"}]})
    findings = [too_large("ExecuteTransaction", *each) for each in (("a:12", "a:10"), ("b:22", "b:20"))]
    assert [bug.place for bug in report_of(findings, Baseline.parse(text)).new()] == ["inn.py:22"]


@pytest.mark.parametrize("confirmed", [True, False])
def test_a_short_report_gives_each_finding_its_own_fix(confirmed):
    findings = [
        attrs.evolve(found("table_mismatch", f"a:{line}", confirmed=confirmed), fix=f"Add the index i{line}.")
        for line in range(1, 41)
    ]
    lines = [each.text for each in report_lines(report_of(findings).new(), "--html", all_advice=True)]
    assert "table_mismatch:" in lines
    assert [each.split()[-1] for each in lines if "Add the" in each] == [f"i{n}." for n in range(1, 41)]


def test_terminal_shows_every_confirmed_bug_and_the_best_advice_and_counts_the_rest():
    kinds = [
        "short_pages",
        "stale_reads",
        "race",
        "race",
        "race",
        "half_done",
        "swallowed_error",
        "missing_key",
        "index_lag",
    ]
    findings = [found(kind, f"a:{line}", confirmed=False) for line, kind in enumerate(kinds, 1)]
    findings.append(found("scan-for-query", "a:10", confirmed=False, cost="much"))
    findings += [found("short_pages", f"a:{line}") for line in range(20, 27)]
    report = report_of(findings)
    lines = [each.text for each in report_lines(report.new(), "--html", verbose_flag="-vv")]
    assert sum(": confirmed: " in each for each in lines) == 7
    assert [int(each.split(":")[1]) for each in lines if ": advice: " in each] == [9, 6, 7, 8, 10, 3, 2, 1]
    assert lines[-4] == "Advice in short (-vv or --html shows more):"
    assert [each.rpartition("[")[2] for each in lines[-3:]] == [
        "race]; also at inn.py:4, inn.py:5",
        "stale_reads]",
        "short_pages]",
    ]
    in_full = [each.text for each in report_lines(report.new(), "--html", all_advice=True)]
    assert sum(": advice: " in each for each in in_full) == 10
    assert not any(each.startswith("Advice in short") for each in in_full)
    assert len(json.loads(sarif_text(report, [], []))["runs"][0]["results"]) == 17
    assert html_text(report, [], []).count('<section class="finding"') == 17


@pytest.mark.parametrize(("kind", "in_full"), [("short_pages", 0), ("lost_answer", 5)])
def test_much_advice_of_one_kind_ends_in_one_line(kind, in_full):
    findings = [found(kind, f"a:{line}", confirmed=False, lacks_trigger=True) for line in range(1, 21)]
    lines = [each.text for each in report_lines(report_of(findings).new(), "--html")]
    assert sum(": advice: " in each for each in lines) == in_full + 1
    assert lines[-1].startswith(f"inn.py:{in_full + 1}: advice: ")
    assert lines[-1].endswith(f"inn.py:{in_full + 6} and {14 - in_full} more")
    assert in_full or len(lines) == 2


@pytest.mark.parametrize(
    ("confirmed", "labels"),
    [(True, "code in seen expected actual fix more repeat"), (False, "code seen fix more repeat")],
)
def test_a_finding_has_all_its_rows_only_on_request(confirmed, labels):
    texts = {"request": "Query {}", "why": "Lag.", "fix": "Wait.", "repeat": "pytest", "test": "test_a"}
    finding = attrs.evolve(
        found("index_lag", "a:1", confirmed=confirmed), expected=("1",), actual=("2",), **texts
    )

    def shown(flag):
        lines = report_lines(report_of([finding]).new(), "--html", verbose_flag=flag)
        return " ".join(each.text.split(":")[0].strip() for each in lines[1:] if each.text[2] != " ")

    assert shown("-v") == labels
    assert shown("") == "code in request seen expected actual why fix more tests repeat"


def test_a_page_that_is_likely_to_fill_comes_before_weak_advice():
    weak = [found("race", "a:1", confirmed=False), found("short_pages", "b:2", confirmed=False)]
    likely = found("short_pages", "c:3", confirmed=False, lacks_trigger=True)
    assert [bug.line.line for bug in report_of([*weak, likely]).new()] == [3, 1, 2]


def test_text_of_users_stays_text_in_html():
    markup = '"></style><img src=x>\ud800'
    line = Location(markup, 1, markup, markup)
    steps = (Step("A", markup, line),)
    finding = Finding(
        markup, True, markup, markup, markup, lines=(line,), steps=steps, actual=(markup,), test=markup
    )
    parser, tags, texts = HTMLParser(), [], []
    parser.handle_starttag, parser.handle_data = lambda tag, _: tags.append(tag), texts.append
    parser.feed(html_text(report_of([finding]), [markup], [markup]).encode().decode())
    assert ("figure" in tags, "img" in tags) == (True, False)
    assert '"></style><img src=x>\\ud800' in texts


@pytest.mark.parametrize("kind", ["race", "stale_reads"])
def test_advice_in_a_baseline_does_not_hide_a_confirmed_bug(kind):
    advice = attrs.evolve(BOOK, kind=kind, confirmed=False)
    of_advice, of_bug = (Baseline.parse(report_of([each]).as_baseline().dump()) for each in (advice, BOOK))
    assert [bug.first for bug in report_of([BOOK], of_advice).new()] == [BOOK]
    assert report_of([advice], of_advice).new() == report_of([advice], of_bug).new() == []


@pytest.mark.parametrize("kind", ["race", "stale_reads"])
def test_a_known_bug_of_chaos_is_not_new_when_the_adviser_reports_it(kind):
    baseline = report_of([attrs.evolve(BOOK, kind=kind)]).as_baseline()
    known, other = (attrs.evolve(each, rule="read-then-write", confirmed=False) for each in (BOOK, CANCEL))
    assert [bug.first for bug in report_of([known, other], baseline).new()] == [other]


def test_baseline_keeps_the_higher_level_of_a_line():
    for order in permutations([BOOK, attrs.evolve(BOOK, confirmed=False)]):
        [entry] = json.loads(report_of(order).as_baseline().dump())["findings"]
        assert entry["level"] == "confirmed"


def test_advice_about_the_deployment_is_not_listed_under_another_bug():
    kinds = "empty_pages", "table_mismatch", "missing_permission"
    bugs = report_of([found(each, "rows:3", confirmed=False) for each in kinds]).new()
    assert [[each.kind for each in bug.findings] for bug in bugs] == [
        ["missing_permission", "table_mismatch"],
        ["empty_pages"],
    ]


@pytest.mark.parametrize("change", [{"level": "warning"}, {"note": "known"}, {"path": None}])
def test_error_names_the_invalid_entry_of_a_baseline(change):
    tree = json.loads(report_of([BOOK]).as_baseline().dump())
    tree["findings"].append(tree["findings"][0] | change)
    with pytest.raises(ValueError, match="entry 2 has a missing, unknown or invalid field"):
        Baseline.parse(json.dumps(tree))


def test_the_terminal_shows_advice_of_each_rule_before_it_repeats_one():
    kinds = [*["index_lag"] * 6, "half_done", "half_done", "swallowed_error"]
    report = report_of([found(kind, f"a:{line}", confirmed=False) for line, kind in enumerate(kinds, 1)])
    lines = [each.text for each in report_lines(report.new(), "--html")]
    assert [int(each.split(":")[1]) for each in lines if ": advice: " in each] == [1, 7, 9, 2, 8, 3]
    assert lines[-1].endswith("[index_lag]; also at inn.py:4, inn.py:5, inn.py:6")


def races(count):
    steps = tuple(Step(caller, "GetItem reads a bed", None) for caller in "ABABAB")
    fields = {"why": "No lock.", "steps": steps, "expected": ("2 beds",), "actual": ("1 bed",)}
    return report_of([found("race", f"book:{line}", **fields) for line in range(1, count + 1)]).new()


@pytest.mark.parametrize("count", [1, 2, 5, 9, 10, 11, 40])
def test_the_default_report_is_never_longer_than_the_verbose_one(count):
    default, verbose = (report_lines(races(count), "--html", verbose_flag=flag) for flag in ("-v", ""))
    assert len(default) <= len(verbose)
    assert not any("No lock." in each.text for each in default)
    assert any("No lock." in each.text for each in verbose)


@pytest.mark.parametrize(("count", "flag", "diagrams"), [(2, "-v", 2), (5, "-v", 0), (5, "", 5)])
def test_a_default_report_has_diagrams_only_if_it_fits_a_screen(count, flag, diagrams):
    lines = report_lines(races(count), "--html", verbose_flag=flag)
    assert sum("caller A" in each.text for each in lines) == diagrams
