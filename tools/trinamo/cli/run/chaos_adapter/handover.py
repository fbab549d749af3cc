"""Lets pytest examine its calls itself, in one hidden execution (`testing/chaos_adapter/reports/handover.py`).

pytest then uses a copy of the initial tables in its own process. The ordinary execution cannot do so, because the tests may need
the server's triggers, or what the command has stored there before.
"""

import json
import os
import shlex
import tempfile
from collections.abc import Collection
from pathlib import Path, PurePath
from typing import Any, Final

import attrs

from trinamo.base.release import mismatch
from trinamo.bugs.chaos.coverage import Coverage
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.findings.model import Finding
from trinamo.bugs.findings.text import counted
from trinamo.cli.run.chaos_adapter.failures import plain_lines
from trinamo.cli.run.chaos_adapter.hidden import TIMEOUT_FACTOR, HiddenExecutions, watching
from trinamo.cli.run.chaos_adapter.safety import Safety
from trinamo.cli.run.execution import Command, Execution
from trinamo.cli.run.wishes import Wishes
from trinamo.server.repeats.effects import OnlyEffects
from trinamo.testing.chaos_adapter.reports.ledger import status_in

_NO_TESTS: Final = 5  # pytest's exit status if all tests are deselected
_BUDGET_MIN_S: Final = 0.001  # pytest takes only a budget above 0


def names_pytest(command: Command) -> bool:
    """Whether the command names pytest. Tests that mock the SDK send nothing, so only the command shows that they are
    pytest's."""
    return any(PurePath(each).stem == "pytest" for each in command.arguments)


@attrs.define(eq=False)
class Handover:
    """Executes the command with pytest's own chaos switched on, and reads the results from a temporary folder.

    It adds to `coverage`, and to `mocking_tests`, which names the tests whose requests have all gone to mocks.
    The sites that pytest has not examined are left to reruns.
    """

    _hidden: HiddenExecutions
    _wishes: Wishes
    _safety: Safety
    _coverage: Coverage
    _mocking_tests: set[str]
    findings: list[Finding] = attrs.field(factory=list, init=False)
    problems: list[str] = attrs.field(factory=list, init=False)
    """Why chaos has failed within pytest."""
    _errors: dict[str, str] = attrs.field(factory=dict, init=False)
    """The error of each test that has failed only when pytest ran it again."""

    async def run(self, tests: Collection[str], passed: Collection[str], exempt: set[str]) -> None:
        """`tests` send requests. Those that have `passed` the ordinary execution should pass again, unless they are `exempt`."""
        # This layer changes no request. It only collects the side effects that adapters report.
        hidden, layer = self._hidden, OnlyEffects()
        skipped = self._safety.skipped_in_handover() | exempt
        count = len(set(tests) - skipped)
        await hidden.prepare(
            f"repeating the calls of {counted(count, 'test') if count else 'tests with mocks'}"
        )
        with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as name:
            folder = Path(name)
            with watching(hidden.command.cluster, layer, lambda _: None):
                execution = await hidden.execute(
                    {"TRINAMO_SKIPPED_TESTS": skipped},
                    self._environment(folder),
                    # The plugin writes its progress into this folder.
                    lambda: status_in(folder / "ledger"),
                    self._timeout_s(),
                )
            results = _results_in(folder)
        self._safety.effects.merge(layer.effects)
        for result in results:
            self._take(result)
        if hidden.command.signal is not None:
            return
        if results:
            # If we have skipped all tests, pytest's failing status is harmless.
            is_empty = execution.status == _NO_TESTS and bool(skipped)
            # A failed test is named with its error if the plugin has told that, and otherwise by its name alone.
            errors = (f"{test}: {shortened(error)}" for test, error in self._errors.items())
            failed = {*(_failed(execution, passed) - self._errors.keys()), *errors}
            hidden.failures.compare(hidden.count, execution, failed, is_harmless=is_empty)
        else:
            hidden.failures.add(hidden.count, execution, remark=", and pytest left no result")

    def _environment(self, folder: Path) -> dict[str, str]:
        """Write the plugin's input into `folder`, and return the variables that switch its chaos on."""
        (folder / "tests").write_text(json.dumps(self._wishes.chaos_test), encoding="utf-8")
        # The parameters go into a file, because the setting dynamodb_parameters would make the plugin take the project
        # for one that uses Trinamo.
        (folder / "parameters").write_text(
            json.dumps(dict(self._wishes.template_parameters)), encoding="utf-8"
        )
        return {
            "PYTEST_ADDOPTS": f"{os.environ.get('PYTEST_ADDOPTS', '')} {shlex.join(self._options())}",
            "TRINAMO_HANDOVER": str(folder),
        }

    def _options(self) -> list[str]:
        """Translate the flags of `trinamo run` into those of pytest."""
        wishes = self._wishes
        only = ",".join(wishes.chaos_only)
        options = [f"--dynamodb-chaos-only={only}" if only else "--dynamodb-chaos"]
        if wishes.chaos_allow_effects:
            options.append("--dynamodb-chaos-allow-effects")
        if wishes.chaos_budget:
            options.append(f"--dynamodb-chaos-budget={max(self._hidden.seconds_left, _BUDGET_MIN_S):.3f}")
        if wishes.test_code:
            options += ["-o", "dynamodb_test_code=" + "\n".join(wishes.test_code)]
        if wishes.deployment:
            paths = (
                each if each == "none" else os.path.join(os.getcwd(), each) for each in wishes.deployment
            )
            options += ["-o", f"dynamodb_deployment={shlex.join(paths)}"]
        return options

    def _timeout_s(self) -> float:
        """Return a longer timeout than usual, since this one execution makes all the checks. With a budget, pytest ends
        them by itself."""
        hidden, wishes = self._hidden, self._wishes
        if wishes.chaos_timeout:
            return wishes.chaos_timeout
        return hidden.timeout_s * TIMEOUT_FACTOR + (max(hidden.seconds_left, 0) if wishes.chaos_budget else 0)

    def _take(self, result: dict[str, Any]) -> None:
        """Add the result of one process of pytest."""
        coverage = self._coverage
        if problem := mismatch("pytest", result.get("version"), "trinamo run"):
            self.problems = [problem]
            return
        self.findings += map(Finding.of, result["findings"])
        self._mocking_tests.update(result["mocking"])
        self.problems += result["problems"]
        self._errors |= result["failures"]
        skipped = result["coverage"].pop("skipped")
        coverage.merge(result["coverage"])
        # "skipped" has the reason for each site that pytest has not examined. Take those only for the sites that the ordinary
        # execution has shown, which are already listed here.
        coverage.skipped |= {site: skipped[site] for site in coverage.skipped.keys() & skipped}


def _results_in(folder: Path) -> list[dict[str, Any]]:
    """Return one result for each time that the command has started pytest."""
    return [json.loads(path.read_bytes()) for path in sorted(folder.glob("*.json"))]


def _failed(execution: Execution, tests: Collection[str]) -> set[str]:
    """Return those of the tests that pytest's short summary lists. No sandbox reports their outcomes."""
    lines = (line.partition(" ") for line in plain_lines(execution.output))
    listed = (rest.partition(" - ")[0] for word, _, rest in lines if word in ("FAILED", "ERROR"))
    return set(listed).intersection(tests)
