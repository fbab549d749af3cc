"""Chaos leaves the world outside the tests as an ordinary run does. The application in `effects/` reaches it in many ways."""

import json
import os
import re
from collections import Counter
from contextlib import contextmanager

import pytest

from javascript.test_repeats import confirmed
from javascript.workspace import PROJECT, SECONDS_MAX, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

APPLICATION = PROJECT.with_name("effects")
HOOK, GLOBALS = "--import=trinamo/register", "./test/globals.js"
RUNNERS = {
    "vitest": ("vitest", "run"),
    "jest": ("jest", "--runInBand"),
    "mocha": ("mocha", HOOK, f"--require={GLOBALS}", "--timeout=60000", "--exit"),
    "ava": ("ava", f"--node-arguments={HOOK}"),
    "node:test": ("node", HOOK, f"--import={GLOBALS}", "--test"),
}
FILES = ("connected", "calls", "unexamined")  # under Mocha, a repeat stops the effects of all later files
EFFECTS = {
    **dict.fromkeys(
        ("sync", "callback", "promise", "newStream", "openStream", "descriptor", "handle"),
        "writes to journal.txt",
    ),
    **dict.fromkeys(("child", "syncChild"), "starts node"),
    **dict.fromkeys(("request", "fetch"), "connects to 127.0.0.1"),
    **dict.fromkeys(("pooled", "openSocket", "http2"), "sends to 127.0.0.1"),
    "removal": "deletes uploads/old",
    "signal": "sends a signal to a process",
    "thread": "starts a worker thread",
    "unix": "connects to neighbor.sock",
    "udp": "sends a UDP datagram",
    "store": "uses the database store",
}


@contextmanager
def neighbor(project):
    """Yield the variables with which the application finds the servers beside it."""
    with project.start("node", "tools/neighbor.js") as process:
        try:
            yield json.loads(process.stdout.readline())
        finally:
            process.kill()


def run(workspace, runner, files, *flags, status=0):
    """Return the output, and a count of each mark that the run has left outside the tests."""
    project = Project(workspace, APPLICATION)
    command = (*RUNNERS[runner], *(f"test/{name}.test.js" for name in files))
    with neighbor(project) as variables:
        output = project.run(
            "trinamo", "run", *flags, "--", *command, status=status, RUNNER=runner, **variables
        )
    keys = project.run("node", "tools/keys.js").splitlines()
    marks = [
        *(project.folder / "journal.txt").read_text().split(),
        *(key.split()[0] for key in keys if key),
        *(f"uploads/{each.name}" for each in project.folder.glob("uploads/*")),
    ]
    return output, Counter(marks)


def line_of(path, text):
    lines = (APPLICATION / path).read_text().splitlines()
    (number,) = (number for number, line in enumerate(lines, 1) if text in line)
    return f"{path}:{number}"


def bug_in(function):
    path, _, start = line_of("src/harmless.js", f"function {function}(").partition(":")
    lines = enumerate((APPLICATION / path).read_text().splitlines(), 1)
    return next(f"{path}:{number}" for number, line in lines if number > int(start) and "// twice" in line)


def skipped_calls(output):
    """Return the function, the line of the test and the effect of each call that the summary names."""
    return re.findall(
        r"^trinamo: +src/\w+\.js:(\w+) \((\S+)\) (.*?)(?::\d+)? at src/\S+$", output, re.MULTILINE
    )


@pytest.fixture(scope="module")
def ordinary_marks(workspace):
    return run(workspace, "mocha", FILES)[1]


@pytest.mark.parametrize(
    "runner",
    [
        pytest.param("jest", marks=pytest.mark.soak),
        "mocha",
        *(pytest.param(each, marks=pytest.mark.soak) for each in ("vitest", "ava", "node:test")),
    ],
)
def test_chaos_changes_nothing_outside_the_tests_and_still_finds_bugs(workspace, ordinary_marks, runner):
    has_spies = runner in ("vitest", "jest")
    files = [*FILES, *["spies"] * has_spies]
    flags = ("--chaos", "-v", "--chaos-only", "lost_answer,throttle,rejected_request")
    output, marks = run(workspace, runner, files, *flags, status=1)

    allowed = {each: marks.pop(each) for each in list(marks) if each.startswith(("announced", "reported"))}
    assert allowed.keys() == {"announced-u1", "announced-u2", "reported-u1,u2"}, output
    assert allowed["announced-u1"] > 2, output
    once_more = Counter(["first-sync", "queue/", "connect"])  # these tests also have a call without effects
    expected = ordinary_marks + once_more + Counter(["spied"] * has_spies)
    assert marks == {each: count for each, count in expected.items() if each not in allowed}, output
    assert {"uploads/keep.txt", "signal", "usual-store", "usual-udp", "hook-after"} <= marks.keys()

    usual = [
        ("use", line_of("test/connected.test.js", f'use("{way}")'), text) for way, text in EFFECTS.items()
    ]
    others = [
        ("useFirst", "test/connected.test.js", "useFirst(", "writes to journal.txt"),
        ("useFirst", "test/unexamined.test.js", "useFirst(", "writes to journal.txt"),
        ("tryEverythingOnError", "test/connected.test.js", "OnError(", "writes to journal.txt"),
        ("leaveWorkOnError", "test/calls.test.js", "leaveWorkOnError(", "writes to journal.txt"),
        ("createOutbox", "test/calls.test.js", "createOutbox(", "writes to journal.txt"),
        ("exitOnError", "test/calls.test.js", "exitOnError(", "ends the process"),
    ]
    named = usual + [(function, line_of(path, text), effect) for function, path, text, effect in others]
    assert sorted(skipped_calls(output)) == sorted(named), output

    harmless = ["besideEffects", "withOwnFiles", "withMockedFiles", "withVariable", "withQueue"]
    assert confirmed(output) == set(map(bug_in, harmless + ["withMockedHttp"] * has_spies)), output
    assert "in 1 extra execution" in output
    assert "chaos execution 1 exited" not in output


def test_a_mocked_socket_may_name_aws_and_its_real_traffic_is_still_an_effect(workspace):
    flags = ("--chaos", "-v", "--chaos-only", "lost_answer")
    output, marks = run(workspace, "vitest", ["nock"], *flags)
    assert "5 passed" in output
    ways = "request", "pooled", "openSocket"
    assert [marks[f"usual-{way}"] for way in ways] == [1, 1, 1], output
    assert [effect for *_, effect in skipped_calls(output)] == [EFFECTS[way] for way in ways], output


def test_a_rerun_of_a_whole_test_is_stopped_before_an_effect(workspace):
    flags = ("--chaos", "-v", "--chaos-only", "lost_answer")
    output, marks = run(workspace, "node:test", ["reruns", "unexamined"], *flags, status=1)
    assert marks == Counter(["hook-before", "first-promise", "hook-after", "uploads/keep.txt"]), output
    assert re.search(r"alerts after an error connects to 127.0.0.1:\d+ at src/ways.js", output), output
    assert confirmed(output) == {bug_in("serve")}, output
    assert "reran whole tests for 1 request site: the call ends differently" in output


def test_the_flag_allows_repeats_but_no_made_up_input(workspace):
    flags = ("--chaos", "-v", "--chaos-allow-effects", "--chaos-only", "lost_answer,rejected_request")
    output, marks = run(workspace, "ava", ["flag"], *flags, status=1)
    assert marks.keys() == {"archived-u1,u2", "uploads/keep.txt"}, output
    assert marks["archived-u1,u2"] > 2
    assert confirmed(output) == {line_of("src/effects.js", '"archives"')}, output
    assert "in 1 extra execution" in output


@pytest.mark.parametrize(
    "runner", ["mocha", *(pytest.param(each, marks=pytest.mark.soak) for each in ("vitest", "jest"))]
)
def test_nothing_sends_what_repeats_have_queued_and_no_cleanup_is_lost(workspace, runner):
    flags = ("--chaos", "-v", "--chaos-only", "lost_answer,throttle,rejected_request")
    output, marks = run(workspace, runner, ["queues"], *flags, status=1)
    mailed = ["mailed-same-test", "mailed-usual-hook", "mailed-library", "mailed-unawaited"]
    assert marks == Counter([*mailed, "uploads/keep.txt"]), output
    bugs = {line_of("src/mailer.js", text) for text in ("// after the effects", "// between hooks")}
    assert confirmed(output) == bugs, output
    for call in "await shared.flush()", "await mailer.flush()":
        assert f"flush ({line_of('test/queues.test.js', call)}) writes to journal.txt" in output
    for suite in "flushes", "flushes only after an error":
        assert f"with a hook that {suite} writes to journal.txt" in output
    assert "in 1 extra execution" in output
    assert not re.search("exited with|failed only", output), output


def test_a_later_allowed_effect_gets_no_made_up_input_and_a_warning_is_shown_once(workspace):
    flags = ("--chaos", "-v", "--chaos-allow-effects", "--chaos-budget=3600")
    output, marks = run(workspace, "mocha", ["newsletter"], *flags, "--chaos-only=race,rejected_request")
    mailed = {f"mailed-{each}" for each in ("e1", "e2", "s1", "s2")}
    assert marks.keys() - {"mailed-a"} == {*mailed, "uploads/keep.txt"}, output
    assert marks["mailed-s1"] > 2, "the allowed effect is not stopped"
    assert "no findings" in output, "only made-up input reveals the unlimited batch"
    assert "chaos execution 2: repeating" in output
    assert output.count("chaos cannot parse src/unparsed.js") == 1, output


@pytest.mark.parametrize("runner", ["jest", pytest.param("vitest", marks=pytest.mark.soak)])
def test_a_disturbed_rerun_updates_no_snapshot(workspace, runner):
    project = Project(workspace, APPLICATION)
    flags = "--chaos-only=lost_answer", "--chaos-runs=3"
    with project.start("trinamo", "run", *flags, "--", *RUNNERS[runner], "snapshots.test", "-u") as process:
        output, _ = process.communicate(timeout=SECONDS_MAX)
    assert "chaos execution 3: running 1 test" in output
    assert "= `1`;" in (project.folder / "test/__snapshots__/snapshots.test.js.snap").read_text()


def test_a_request_says_whether_its_call_may_hold_a_lock(workspace, recorder):
    """This server rejects the reports of effects, which must not fail a test."""
    project = Project(workspace, APPLICATION)
    watching = {"TRINAMO_URL": recorder.url, "TRINAMO_CALLERS": "1", "TRINAMO_WATCH_EFFECTS": "1"}
    with neighbor(project) as variables:
        output = project.run(*RUNNERS["mocha"], "test/calls.test.js", RUNNER="mocha", **watching, **variables)
    assert 'the side effects of "test/calls.test.js > calls > allows effects" were not reported' in output
    assert all("watches-effects" in each for each in recorder.callers)
    lockers = [each["test"] for each in recorder.callers if "may-hold-lock" in each]
    titles = "uses its own files", "allows effects"
    assert lockers == [[f"test/calls.test.js > calls > {each}"] for each in titles]


@pytest.mark.soak_cases("preload", "guard")
@pytest.mark.parametrize(
    ("jest", "is_late"),
    [
        (("jest",), False),
        (("/usr/bin/env", "NODE_OPTIONS=", "jest", "--setupFiles=trinamo/guard"), False),
        (("/usr/bin/env", "NODE_OPTIONS=", "jest"), True),
    ],
    ids=["preload", "guard", "neither"],
)
def test_a_setup_file_of_jest_has_its_effects_once_and_may_use_scratch_files(workspace, jest, is_late):
    project = Project(workspace, PROJECT.with_name("early"))
    (project.temporary / "state.txt").write_text("old")
    (project.temporary / "last-error.txt").write_text("old")
    os.utime(project.temporary / "last-error.txt", (4e9, 4e9))  # its time does not show who wrote it
    output = project.run(
        "trinamo", "run", "--chaos", "-v", "--", *jest, "--setupFiles=./outside.js", "-i", status=1
    )
    assert (project.folder / "journal.txt").read_text().split() == ["file", "promise", "callback", "child"], (
        output
    )
    assert re.findall(r"(?m)^(\S+): confirmed", output) == ["counter.js:19"], output
    assert (project.temporary / "state.txt").read_text() == "old changed"
    assert (project.temporary / "last-error.txt").read_text() == "old"
    assert not (project.temporary / "new-error.txt").exists()
    assert (project.temporary / "copy.txt").exists()
    assert (project.temporary / "work/left.txt").exists()
    assert ("can miss" in output) == is_late
