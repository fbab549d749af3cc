"""What `--import=trinamo/register` does for Mocha, AVA and node:test. The tests in `native/` check their own data."""

import json
import re
import shutil

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

HOOK = "--import=trinamo/register"
RUNNERS = {
    "mocha": ("mocha", HOOK, "--timeout=60000", "--exit"),
    "ava": ("ava", f"--node-arguments={HOOK}", "--timeout=2m"),
    "node:test": ("node", HOOK, "--test"),
}
CHAOS = ("trinamo", "run", "--chaos", "-v", "--chaos-only", "lost_answer")


@pytest.fixture
def project(workspace):
    return Project(workspace, PROJECT.with_name("native"))


def share_data(project):
    manifest = {"type": "module", "trinamo": {"init": "tables.json", "isolation": "file"}}
    (project.folder / "package.json").write_text(json.dumps(manifest))


def outcomes(recorder):
    return [(name.partition(" > ")[2], outcome) for name, outcome in recorder.outcomes]


@pytest.mark.parametrize("runner", RUNNERS)
def test_tests_are_isolated_and_one_that_misses_earlier_data_gets_a_hint(project, recorder, runner):
    variables = {"RUNNER": runner, "TRINAMO_URL": recorder.url, "TRINAMO_CALLERS": "1"}
    status = 2 if runner == "mocha" else 1
    output = project.run(*RUNNERS[runner], "test/isolated.js", status=status, **variables)
    in_suites = [] if runner == "ava" else [("left > reads", "passed"), ("right > reads", "passed")]
    failed = [("fails by itself", "failed"), ("needs the first", "failed")]
    assert outcomes(recorder) == [("writes", "passed"), *failed, *in_suites], output
    assert "AssertionError" not in output
    hints = re.findall(r'> ([\w ]+)" failed, and asked for data that ".* > (\w+)" wrote', output)
    assert hints == [("needs the first", "writes")], output
    hook, body = recorder.sent_by("test/isolated.js > writes")
    assert ("test-code" in hook, "test-code" in body) == (True, False)
    assert body["at"][0] == "src/notes.js:7:add"


IDLE_FAULT = """
import { faults } from "trinamo";
import { test } from "./runner.js";
test("misspelled", () => faults.throttle({ table: "note" }));
test("later", () => faults.throttle({ table: "notes" }));
"""


@pytest.mark.parametrize("runner", RUNNERS)
def test_a_fault_whose_table_never_existed_fails_the_run_after_all_its_tests(project, runner):
    (project.folder / "test/fault.js").write_text(IDLE_FAULT)
    output = project.run(*RUNNERS[runner], "test/fault.js", status=1, RUNNER=runner)
    assert "the table note never existed" in output
    assert "later" in output


@pytest.mark.parametrize(
    "runner",
    [pytest.param("mocha", marks=pytest.mark.soak), pytest.param("ava", marks=pytest.mark.soak), "node:test"],
)
def test_chaos_repeats_a_call_that_builds_on_earlier_tests(project, runner):
    share_data(project)
    command = (*RUNNERS[runner], "test/steps.js")
    output = project.run(*CHAOS, "--chaos-runs", "2", "--", *command, RUNNER=runner, status=1)
    assert re.findall(r"^(\S+): confirmed", output, re.MULTILINE) == ["src/notes.js:12"], output
    assert "in 1 extra execution" in output


@pytest.mark.soak_cases("mocha-commonjs", "node:test-commonjs", "mocha-module")
@pytest.mark.parametrize("kind", ["module", "commonjs"])
@pytest.mark.parametrize("runner", ["mocha", "node:test"])
def test_typescript_runs_with_the_documented_flags(project, runner, kind):
    manifest = {"type": kind, "trinamo": {"init": "tables.json"}}
    (project.folder / "package.json").write_text(json.dumps(manifest))
    (project.folder / "src/notes.js").rename(project.folder / "src/notes.ts")
    imports = 'import { it } from "node:test";' if runner == "node:test" else ""
    (project.folder / "test/typed.ts").write_text(
        imports
        + """
        import assert from "node:assert";
        import { add, ids, star } from "../src/notes.js";
        it("writes", async (): Promise<void> => { await add("a"); await star("a"); });
        it("is isolated", async () => assert.deepEqual(await ids(), ["init"]));
    """
    )
    command = (
        (*RUNNERS["mocha"], "--require", "tsx")
        if runner == "mocha"
        else ("node", "--import=tsx", HOOK, "--test")
    )
    output = project.run(*CHAOS, "--chaos-runs", "2", "--", *command, "test/typed.ts", status=1)
    assert "2 passing" in output or "pass 2" in output
    assert "cannot parse" not in output, output
    assert re.findall(r"^(\S+): confirmed", output, re.MULTILINE) == ["src/notes.ts:12"], output
    assert "in 1 extra execution" in output


def test_files_stay_isolated_and_a_selected_test_gets_the_earlier_ones(project, recorder):
    share_data(project)
    shutil.copy(project.folder / "test/steps.js", project.folder / "test/steps2.js")
    selection = project.folder / "selection.json"
    selection.write_text(json.dumps(["test/steps.js > creates", "test/steps2.js > changes"]))
    variables = {"RUNNER": "mocha", "TRINAMO_URL": recorder.url, "TRINAMO_TESTS": str(selection)}
    project.run(*RUNNERS["mocha"], "test/steps*.js", **variables)
    assert [title for title, _ in outcomes(recorder)] == ["creates", "creates", "leaves a fault", "changes"]


def test_only_a_test_that_may_have_used_dynamodb_gets_a_reset(project, recorder):
    project.run("node", HOOK, "test/idle.js", RUNNER="node:test", TRINAMO_URL=recorder.url)
    assert outcomes(recorder) == [("child", "passed"), ("reads", "passed")]


def test_a_rerun_disturbs_only_one_of_the_tests_that_build_on_each_other(project):
    """Calls with callbacks cannot be repeated alone."""
    share_data(project)
    (project.folder / "src/callbacks.js").write_text("""
        import { add, star, stars } from "./notes.js";
        export const vote = (done) => void star("init").then(() => done(), done);
        export const count = (done) => void add("b").then(() => stars("init")).then(done, done);
    """)
    (project.folder / "test/callbacks.js").write_text("""
        import test from "node:test";
        import { count, vote } from "../src/callbacks.js";
        test("votes", (_, done) => vote(done));
        test("counts", (_, done) => count((stars) => done(stars !== "1")));
    """)
    output = project.run(*CHAOS, "--", "node", HOOK, "test/callbacks.js", status=1)
    assert re.findall(r"^(\S+): (?:confirmed|advice)", output, re.MULTILINE) == ["src/notes.js:12"], output
    assert set(re.findall(r"running (\d+) test", output)) == {"1"}, output
    assert "did not" not in output


def test_a_module_that_cannot_be_parsed_loads_and_the_loader_thread_sends_a_warning(project, recorder):
    variables = {"RUNNER": "node:test", "TRINAMO_URL": recorder.url, "TRINAMO_REPEAT_CALLS": "1"}
    project.run("node", HOOK, "test/unparsed.js", **variables)
    (caller,) = recorder.callers
    assert caller["warning"][0].startswith("chaos cannot parse src/unparsed.js")
