"""What the setup files for Vitest and Jest do. The TypeScript tests in `project/` check their own data."""

import json
import re

import pytest

from javascript.workspace import PROJECT
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

FILES = ("callers", "isolation", "clients", "mocks")
ESM = {"TRANSFORM": "ts-esm", "NODE_OPTIONS": "--experimental-vm-modules"}
RUNNERS = {"vitest": ("vitest", "run"), "jest": ("jest",)}

LINES = {
    marker[1]: f"{path.relative_to(PROJECT)}:{number}"
    for path in PROJECT.rglob("*.ts")
    for number, line in enumerate(path.read_text().splitlines(), 1)
    if (marker := re.search(r"// @([\w-]+)$", line))
}
MARKERS = {line: marker for marker, line in LINES.items()}


@pytest.mark.soak_cases("ts-jest-es2016", "ts-jest-esm")
@pytest.mark.parametrize(
    ("command", "variables"),
    [
        pytest.param(["vitest", "run", *FILES, "auto-fixture", "around-each"], {}, id="vitest-forks"),
        pytest.param(
            [
                "vitest",
                "run",
                "--pool=threads",
                "--no-isolate",
                "--maxWorkers=1",
                "--sequence.hooks=list",
                *FILES,
            ],
            {},
            id="vitest-one-thread",
            marks=pytest.mark.soak,
        ),
        pytest.param(["jest", "--runInBand", *FILES, "browser"], {"TRANSFORM": "swc"}, id="jest-swc"),
        pytest.param(["jest", "callers"], {"TRANSFORM": "ts"}, id="ts-jest", marks=pytest.mark.soak),
        pytest.param(["jest", "callers"], {"TRANSFORM": "ts-es2016"}, id="ts-jest-es2016"),
        pytest.param(["jest", "--runInBand", "callers", "isolation"], ESM, id="ts-jest-esm"),
        pytest.param(["jest", "callers"], {"TRANSFORM": "babel"}, id="babel-jest", marks=pytest.mark.soak),
    ],
)
def test_tests_are_isolated_and_their_requests_name_their_source(project, recorder, command, variables):
    project.run(*command, TRINAMO_URL=recorder.url, TRINAMO_CALLERS="1", **variables)
    assert not project.starts.exists()

    def sent_by(title):
        return recorder.sent_by(f"test/callers.test.ts > {title}")

    def lines(title):
        places = ([":".join(at.split(":")[:2]) for at in each["at"]] for each in sent_by(title))
        return [[MARKERS.get(place, place) for place in each] for each in places]

    def requests_per_call(title):
        calls = [each["call"][0] for each in sent_by(title)]
        return [calls.count(call) for call in dict.fromkeys(calls)]

    def test_code(callers):
        return ["test-code" in each for each in callers]

    # Without native async functions, the stack does not show who is waiting.
    is_native = variables.get("TRANSFORM") != "ts-es2016"
    test = ["lines"] if is_native else []
    assert lines("lines") == [
        ["copy-read", "lines"],
        ["send", "add", "copy-add", *test],
        ["copy-write", *test],
    ]
    assert sent_by("lines")[0]["at"][0] == f"{LINES['copy-read']}:copy"
    assert [each[0] for each in lines("pages")] == ["pages", "pages"]
    assert lines("test code") == [["own"], ["seed", "helper"]]

    assert test_code(sent_by("test code")) == [True, True]
    assert test_code(recorder.sent_by("test/callers.test.ts")) == [True]
    assert test_code(sent_by("hooks > inner > body")) == [True, True, False, True]

    if "around-each" in command:
        assert test_code(recorder.sent_by("test/around-each.test.ts > suite > b"))[:2] == [True, False]
        assert test_code(recorder.sent_by("test/auto-fixture.test.ts > c"))[:2] == [True, False]

    assert sent_by("lines")[2]["call"] == [f"{LINES['lines']}#1"]
    calls = {
        "lines": [3],
        "pages": [2],
        "loop": [3, 3],
        "overlapping": [3] * 4,
        "fan-out": [3],
        "matcher": [3],
    }
    calls |= {"same title": [1], "same title (2)": [1]}
    calls |= {"late first request": [1, 3, 3]} if is_native else {}
    assert {title: requests_per_call(title) for title in calls} == calls


@pytest.mark.parametrize("runner", RUNNERS)
def test_outcomes_are_reported_and_failures_leave_nothing_behind(project, recorder, runner):
    project.run(*RUNNERS[runner], "outcomes", "failed-setup", TRINAMO_URL=recorder.url, status=1)
    outcomes = [(name.partition(" > ")[2], outcome) for name, outcome in recorder.outcomes]
    assert [each for each in outcomes if not each[0].endswith("does not run")] == [
        ("passes", "passed"),
        ("fails", "failed"),
        ("hook > fails", "failed"),
        ("starts clean", "passed"),
    ]
    assert not any("at" in caller for caller in recorder.callers)


@pytest.mark.parametrize("runner", RUNNERS)
def test_an_expected_failure_has_passed_and_a_retry_starts_clean(project, recorder, runner):
    project.run(*RUNNERS[runner], "verdicts", TRINAMO_URL=recorder.url, TRINAMO_CALLERS="1")
    assert [outcome for _, outcome in recorder.outcomes] == ["passed", "failed", "passed"]


@pytest.mark.parametrize("runner", RUNNERS)
def test_only_the_tests_that_chaos_names_are_run(project, recorder, runner):
    titles = ("outer > inner > second", "concurrent > b")
    names = [f"test/isolation.test.ts > {title}" for title in titles]
    (selection := project.folder / "selection.json").write_text(json.dumps(names))
    project.run(*RUNNERS[runner], "isolation", TRINAMO_URL=recorder.url, TRINAMO_TESTS=str(selection))
    assert recorder.outcomes == [(name, "passed") for name in names]
