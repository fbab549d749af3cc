"""Chaos names the right lines of TypeScript under the newest release of each runner.

The result changes with other projects' releases. So pytest does not collect this file, unless `tools/test-newest` names it.
"""

import json
import re

import pytest

from javascript.workspace import PROJECT, Project, npm, pack
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

SAMPLE = PROJECT.with_name("newest")
LIBRARIES = "@aws-sdk/client-dynamodb", "@swc/core", "@swc/jest", "tsx"
RUNNERS = {
    "vitest": ("run",),
    "jest": (),
    "mocha": (
        "--require=tsx",
        "--import=trinamo/register",
        "--timeout=60000",
        "--exit",
        "test/views.test.ts",
    ),
    "ava": ("test/ava.mjs",),
}
CHAOS = "trinamo", "run", "--chaos", "--chaos-only", "race,lost_answer"


@pytest.fixture(scope="module")
def newest(tmp_path_factory):
    folder = tmp_path_factory.mktemp("newest")
    (folder / "package.json").write_text("{}")
    # Without the tag, npm would choose older releases for an old Node.js.
    packages = [f"{name}@latest" for name in (*RUNNERS, *LIBRARIES)]
    flags = "--no-audit", "--no-fund", "--ignore-scripts", "--engine-strict"
    npm(folder, "install", *flags, pack(folder), *packages)
    return folder


@pytest.mark.parametrize("runner", RUNNERS)
def test_findings_name_the_lines_of_the_source(newest, runner):
    print(runner, json.loads((newest / "node_modules" / runner / "package.json").read_text())["version"])
    lines = enumerate((SAMPLE / "src/views.ts").read_text().splitlines(), 1)
    expected = {f"src/views.ts:{number}" for number, line in lines if line.endswith("// reported")}
    assert len(expected) == 2
    offline = f'--require="{PROJECT / "offline.cjs"}"'
    output = Project(newest, SAMPLE).run(
        *CHAOS, "--", runner, *RUNNERS[runner], status=1, NODE_OPTIONS=offline
    )
    assert set(re.findall(r"^(\S+): confirmed", output, re.MULTILINE)) == expected, output
    assert re.search(r"\b3 (passed|passing|tests passed)", output), output
