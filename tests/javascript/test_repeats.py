"""Under `trinamo run --chaos`, Vitest and Jest repeat single calls. A comment marks each faulty line in `project/src/`."""

import json
import re

import pytest

from javascript.test_adapters import ESM, RUNNERS
from javascript.workspace import PROJECT, Project, install
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]


def chaos(project, kind, *command, status=1, **variables):
    """Two extra executions are too few for a finding by reruns."""
    flags = ("--chaos", "-v", "--chaos-only", kind, "--chaos-runs", "2")
    return project.run("trinamo", "run", *flags, "--", *command, status=status, **variables)


def confirmed(output):
    return set(re.findall(r"^(src/\S+:\d+): confirmed", output, re.MULTILINE))


def faulty(*names):
    return {
        f"src/{name}:{number}"
        for name in names
        for number, line in enumerate((PROJECT / "src" / name).read_text().splitlines(), 1)
        if line.endswith(("// twice", "// hidden"))
    }


def check_entries_and_surroundings(project, runner):
    output = chaos(project, "lost_answer", *RUNNERS[runner], "entries", "surroundings")
    assert re.search(r"1 failed\W+9 passed", output), output
    assert confirmed(output) == faulty("entries.ts", "surroundings.ts"), output
    assert len(re.findall(r"callHome \(.*\) connects to home.test:\d+ at src/", output)) == 2, output
    assert (project.folder / "received").read_text().split() == ["POST"]


@pytest.mark.soak_cases("vitest")
@pytest.mark.parametrize("runner", RUNNERS)
def test_every_kind_of_call_is_repeated_and_nothing_leaves_the_repeat(project, runner):
    check_entries_and_surroundings(project, runner)


@pytest.mark.soak
def test_the_oldest_supported_runners_repeat_calls(tmp_path):
    sdk = [f"@aws-sdk/{name}@3.499.0" for name in ("client-dynamodb", "lib-dynamodb", "client-sqs")]
    install(tmp_path, "vitest@3.0.0", "jest@29.0.0", *sdk)  # this Vitest cannot load the newest SDK
    (tmp_path / "pnpm-workspace.yaml").touch()  # this Vitest loads no setup file from outside the workspace
    for runner in RUNNERS:
        check_entries_and_surroundings(Project(tmp_path, PROJECT), runner)


@pytest.mark.parametrize(
    ("command", "variables"),
    [
        pytest.param(["jest"], ESM, id="ts-jest-esm"),
        pytest.param(["jest"], {"TRANSFORM": "ts-es2016"}, id="ts-jest-es2016", marks=pytest.mark.soak),
        pytest.param(["jest"], {"TRANSFORM": "babel"}, id="babel-jest", marks=pytest.mark.soak),
        pytest.param(
            ["vitest", "run", "--pool=threads", "--no-isolate"], {}, id="threads", marks=pytest.mark.soak
        ),
    ],
)
def test_the_output_of_other_compilers_is_wrapped(project, command, variables):
    output = chaos(project, "lost_answer", *command, "entries", **variables)
    assert confirmed(output) == faulty("entries.ts"), output


@pytest.mark.parametrize("runner", [pytest.param("vitest", marks=pytest.mark.soak), "jest"])
def test_the_result_of_a_call_decides_its_verdict(project, runner):
    output = chaos(project, "throttle", *RUNNERS[runner], "required")
    assert confirmed(output) == faulty("required.cjs"), output
    assert "4 request sites in 1 extra execution" in output


def test_an_unknown_runner_and_a_call_that_is_left_to_reruns_are_named(project):
    manifest = project.folder / "test/node_modules/jest/package.json"
    manifest.parent.mkdir(parents=True)
    manifest.write_text(json.dumps({"version": "99.1.0"}))
    (project.folder / "test/callback.test.js").write_text("""
        const { withCallback, Notes } = require("../src/required.cjs");
        test("a", (done) => withCallback("init", done));
        test("b", () => new Notes().has("init"));
    """)
    output = chaos(project, "throttle", "jest", "callback")
    assert output.count("trinamo: chaos supports jest 29 to 30 and not 99.1.0") == 1, output
    assert "reran whole tests for 1 request site: the call cannot be caught at its entry" in output
