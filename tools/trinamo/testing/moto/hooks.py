"""The hooks of `--trinamo`. moto's mocks stay in place for the other services."""

import os
import re
import warnings
from collections.abc import Mapping
from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import pytest

from trinamo.testing.moto.correctable import is_correctable
from trinamo.testing.moto.corrections import PLACEHOLDER, corrected
from trinamo.testing.patches.moto import followed_by
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.shared.options import Options, WrongOptions

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster

_MOTO_ACCOUNT: Final = "123456789012"


class InvalidTableWarning(UserWarning):
    """Test code has sent a CreateTable request that AWS would reject, and it was corrected."""


class _MotoEvents:
    """A `Follower` of moto."""

    def __init__(self, shared: SharedCluster) -> None:
        self._shared = shared

    def on_reset(self) -> None:
        self._shared.moto_resets()

    def on_server(self, port: int) -> None:
        self._shared.router.replaced_ports.add(port)

    def answer(self, request: Any) -> Any:
        return self._shared.router.send_prepared(request)


class SwitchHooks:
    """`has_nodes` says whether the cluster runs in this process and without another endpoint."""

    def __init__(self, config: pytest.Config, shared: SharedCluster, *, has_nodes: bool) -> None:
        self._config = config
        self._shared = shared
        self._has_nodes = has_nodes
        self._has_placeholders = False
        self._warned: set[tuple[str, int, tuple[str, ...]]] = set()
        self._resources = ExitStack()
        self._resources.enter_context(followed_by(_MotoEvents(shared)))
        shared.router.correct_table = self._correct
        shared.switch(_like_moto(shared.defaults, has_nodes=has_nodes))
        if has_nodes:
            shared.extensions.on_start.append(self._adapt_engine)

    def _adapt_engine(self, cluster: "Cluster") -> None:
        from trinamo.testing.moto.engine import answer_like_moto

        layers = cluster.layers
        layers.set_engine(partial(answer_like_moto, layers.engine, lambda: self._has_placeholders))

    def close(self) -> None:
        self._resources.close()

    def pytest_report_header(self) -> str:
        return "dynamodb: Trinamo handles all requests (--trinamo)"

    @pytest.hookimpl(trylast=True)
    def pytest_collection_finish(self, session: pytest.Session) -> None:
        """Start before the first test, which may start a subprocess, or replace sockets or the file system."""
        if session.items and not session.config.option.collectonly:
            try:
                self._shared.settle()
            except WrongOptions as error:
                raise pytest.UsageError(str(error)) from None
            self._shared.extend()

    def _correct(self, parameters: Mapping[str, Any]) -> Mapping[str, Any]:
        """Return the CreateTable request to send. That of the code under test would fail on AWS, so it must fail here."""
        request, fixes = corrected(parameters, emulates_indexes=self._has_nodes)
        if not fixes:
            return parameters
        from trinamo.testing.callers.stacks import ProjectSources

        setting = self._config.getini
        lines = (
            ProjectSources(self._config.rootpath, setting("python_files"), setting("dynamodb_test_code"))
            .stack()
            .lines
        )
        if not is_correctable(lines):
            return parameters
        self._warn(lines[0].code.co_filename, lines[0].number, tuple(fixes))
        self._has_placeholders |= PLACEHOLDER in str(request["AttributeDefinitions"])
        return request

    def _warn(self, filename: str, number: int, fixes: tuple[str, ...]) -> None:
        """Add a warning to pytest's summary. `warnings.warn` would raise it in a project that runs with `-W error`."""
        if (filename, number, fixes) in self._warned:
            return
        self._warned.add((filename, number, fixes))
        text = "\n".join(("AWS would reject this CreateTable request, so Trinamo corrected it.", *fixes))
        message = warnings.WarningMessage(InvalidTableWarning(text), InvalidTableWarning, filename, number)
        self._config.hook.pytest_warning_recorded.call_historic(
            kwargs={"warning_message": message, "when": "runtest", "nodeid": "", "location": None}
        )


def _like_moto(defaults: Options, *, has_nodes: bool) -> Options:
    """Return the options of a cluster with moto's account, in which each Region has its own tables."""
    if not has_nodes:
        return Options("--trinamo")
    given = os.environ.get("MOTO_ACCOUNT_ID", "")
    account = defaults.account or (given if re.fullmatch("[0-9]{12}", given) else _MOTO_ACCOUNT)
    return Options("--trinamo", account=account, regions=True)
