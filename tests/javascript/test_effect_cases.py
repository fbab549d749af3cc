"""The npm package runs the cases of tests/side_effects/cases.toml."""

import re
import shutil

import pytest

from javascript.workspace import PROJECT, Project
from side_effects.table import CASES, FOLDER, check, outcome_in
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

HEAD = """
import { it } from "node:test";
import * as app from "../src/app.js";
import { prepare } from "../src/cases.js";
"""
# Each call hides an error. A callback makes chaos rerun the whole test.
BODY = "{usual}; try {{ await db.put(note('a')); }} catch {{ {after_error}; }}"
CALL = "export async function {case}() {{ {body} }}\n"
WITH_CALLBACK = "export function {case}(done) {{ (async () => {{ {body} }})().then(done, done); }}\n"
IMPORTS = 'import { effects } from "./cases.js";\nimport { db, note } from "./table.js";\n'


def outcome(workspace, *flags, status):
    project = Project(workspace, PROJECT.with_name("effects"))
    # An effect that is stopped at exit rules out reruns for its whole file, so the reruns get a file of their own.
    app, tests = IMPORTS, dict.fromkeys(["test/calls.js", "test/reruns.js"], HEAD)
    for case in CASES:
        effect = f"await effects.{case.effect}('{case}')"
        usual, after_error = (effect, "") if case.phase == "ordinary" else ("", effect)
        body = BODY.format(usual=usual, after_error=after_error)
        app += (WITH_CALLBACK if case.phase == "rerun" else CALL).format(case=case, body=body)
        file, done = ("test/reruns.js", "done") if case.phase == "rerun" else ("test/calls.js", "")
        tests[file] += f"prepare('{case}');\nit('{case}', (_, {done}) => app.{case}({done}));\n"
    for name, text in {"src/app.js": app, **tests}.items():
        (project.folder / name).write_text(text)
    (library := project.folder / "node_modules/batcher").mkdir(parents=True)
    shutil.copy(FOLDER / "batcher.cjs", library / "index.js")
    shutil.copy(FOLDER / "effects.js", project.folder / "src/cases.js")
    command = "trinamo", "run", *flags, "--", "node", "--import=trinamo/register", "--test", *tests
    return outcome_in(
        project.folder, project.temporary, lambda **more: project.run(*command, status=status, **more)
    )


@pytest.fixture(scope="module")
def runs(workspace):
    chaos = outcome(workspace, "--chaos-only=swallowed_error", "--fail-on-advice", status=1)
    lines = map(int, re.findall(r"src/app\.js:(\d+): (?:advice|confirmed)", chaos.output))
    findings = [str(CASES[line - 1 - IMPORTS.count("\n")]) for line in lines]
    return outcome(workspace, status=0), chaos, findings


@pytest.mark.soak
@pytest.mark.parametrize("case", CASES, ids=str)
def test_a_case_has_its_verdict(runs, case):
    check(case, *runs)
