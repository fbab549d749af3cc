"""Names the settings for keys if a test fails, and may have needed a key that the test keys have displaced."""

import os
import re
from collections.abc import Callable, Generator
from typing import Final

import pytest

from trinamo.testing.pytest_hooks.failures import failure_of
from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.testing.routing import environment

_FORBIDDEN: Final = re.compile(r"An error occurred \((?:403|InvalidAccessKeyId|SignatureDoesNotMatch)\)")
_NOTICE: Final = (
    "tests get the access key `test` in place of the AWS_ACCESS_KEY_ID of {source}."
    " If another emulator, such as MinIO, needs its own keys, set dynamodb_test_keys = KEY:SECRET"
)


class DisplacedKeys:
    """`source` returns where the project sets a key of its own, if it does. `of_shell` is the key with which the run began."""

    def __init__(self, source: Callable[[], str | None], of_shell: str | None) -> None:
        self._source = source
        self._has_shell_key = of_shell not in (None, "", environment.KEY)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.failed and os.environ.get("AWS_ACCESS_KEY_ID") == environment.KEY:
            source = self._source()
            # The shell's key is usually the developer's, and then only a rejection is evidence.
            if source is None and self._has_shell_key and _FORBIDDEN.search(failure_of(report, call).errors):
                source = "your environment"
            if source is not None:
                notices_of(item.config).add(_NOTICE.format(source=source))
        return report
