"""Lets pytest examine its calls itself, in one hidden execution (`testing/chaos/handover.py`).

pytest then uses a copy of the initial tables in its own process. The ordinary execution cannot do so, because the tests may need
the server's triggers, or what the command has stored there before.
"""

import json
import os
import shlex
import tempfile
from pathlib import PurePath

import trio

from trinamo.chaos.coverage import Coverage
from trinamo.cli.run.execution import Command
from trinamo.cli.run.wishes import Wishes
from trinamo.findings.model import Finding


def is_of_pytest(test: str) -> bool:
    return ".py::" in test


def names_pytest(command: Command) -> bool:
    """Tests that mock the SDK send nothing, so only the command shows that they are pytest's."""
    return any(PurePath(each).stem == "pytest" for each in command.arguments)


async def hand_over(
    command: Command, wishes: Wishes, coverage: Coverage, mocking_tests: set[str], timeout_s: float
) -> list[Finding]:
    """Return pytest's findings, and add to `coverage` and `mocking_tests`. The sites that it has not examined are left to reruns."""
    only = ",".join(wishes.chaos_only)
    options = [f"--dynamodb-chaos-only={only}" if only else "--dynamodb-chaos"]
    if wishes.test_code:
        options += ["-o", "dynamodb_test_code=" + "\n".join(wishes.test_code)]
    if wishes.deployment:
        paths = (each if each == "none" else os.path.join(os.getcwd(), each) for each in wishes.deployment)
        options += ["-o", f"dynamodb_deployment={shlex.join(paths)}"]
    findings: list[Finding] = []
    with tempfile.TemporaryDirectory() as folder:
        await trio.Path(folder, "tests").write_text(json.dumps(wishes.chaos_test))
        # The setting dynamodb_parameters would make the plugin take the project for one that uses Trinamo.
        await trio.Path(folder, "parameters").write_text(json.dumps(dict(wishes.template_parameters)))
        environment = {
            "PYTEST_ADDOPTS": f"{os.environ.get('PYTEST_ADDOPTS', '')} {shlex.join(options)}",
            "TRINAMO_HANDOVER": folder,
        }
        await command.execute(environment=environment, capture=True, timeout_s=timeout_s)
        for path in await trio.Path(folder).glob("*.json"):  # the command may start pytest several times
            result = json.loads(await path.read_bytes())
            findings += map(Finding.of, result["findings"])
            mocking_tests.update(result["mocking"])
            skipped = result["coverage"].pop("skipped")
            coverage.merge(result["coverage"])
            coverage.skipped |= {site: skipped[site] for site in coverage.skipped.keys() & skipped}
    return findings
