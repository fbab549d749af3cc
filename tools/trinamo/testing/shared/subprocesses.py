"""Keeps the subprocesses of tests in the tests' account or sandbox at a running server.

A subprocess may need its keys for other services. So each variable that names the server gets a path that selects the account.
"""

import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Final

from trinamo.gateway.http.keyring import SANDBOX_KEY_PREFIX, account_in, is_issued
from trinamo.model.requests import account_paths
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.testing.clusters.sandboxed import SandboxedCluster
from trinamo.testing.patches.sensing import unsensed
from trinamo.testing.routing import environment
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.shared.options import WrongOptions

_URL: Final = re.compile(r"(https?://(?:[\w.-]+|\[::1\])(?::\d{1,5})?)/?(?![\w/.:-])")
_IN_COMMAND: Final = "Its command has the server's URL. Let it read AWS_ENDPOINT_URL_DYNAMODB, or pass the URL in another variable."
_NO_PATHS: Final = (
    "A server with --auth, or before version 0.15, takes the account only from the key."
    " Pass the keys of dynamodb_cluster.credentials() to the subprocess."
)


class Subprocesses:
    """`warn` gets the reason why a subprocess may leave the account, with the remedy."""

    def __init__(self, shared: SharedCluster, warn: Callable[[str], None]) -> None:
        self._shared = shared
        self._router = shared.router
        self._warn = warn
        self._has_paths: bool | None = None

    def variables_for(self, given: Mapping[str, str], command: str) -> dict[str, str]:
        """Return the variables to replace in the environment of a subprocess."""
        names = [name for name, value in given.items() if self._is_server(value)]
        is_in_command = any(map(self._is_server, _URL.findall(command)))
        key = str(given.get("AWS_ACCESS_KEY_ID", ""))
        if not (names or is_in_command) or self._is_chosen_by_test(key):
            return {}
        with unsensed():
            account = self._account()
            if account is None:
                return {}
            path = account_paths.PREFIX + account
            has_paths = self._serves(path)
        if key != self._router.account and (is_in_command or not has_paths):
            self._warn(_IN_COMMAND if has_paths else _NO_PATHS)
        return {name: given[name].rstrip("/") + path for name in names} if has_paths else {}

    def _is_server(self, value: object) -> bool:
        if not isinstance(value, str):
            return False
        with suppress(ValueError):  # its port is out of range
            is_plain = value == self._router.url or _URL.fullmatch(value) is not None
            return is_plain and self._router.is_cluster(value.rstrip("/"))
        return False

    def _is_chosen_by_test(self, key: str) -> bool:
        """Whether the test passes a key that selects another account or a policy."""
        selects = is_issued(key) or key.startswith(SANDBOX_KEY_PREFIX) or account_in(key) == key
        return selects and key not in (self._router.account, self._router.key_of_shell)

    def _account(self) -> str | None:
        shared = self._shared
        if not shared.extensions.uses_sandbox:
            return self._router.account
        if shared.cluster is None:
            with suppress(WrongOptions):  # the subprocess may be the server itself
                shared.settle()
        return shared.cluster._account if isinstance(shared.cluster, SandboxedCluster) else None

    def _serves(self, path: str) -> bool:
        if self._has_paths is None:
            try:
                RunningCluster(self._router.url + path, None, environment.REGION).control("GET", "regions")
            except ConnectionError:
                return True  # at worst, requests for the path fail
            except ControlRefused:
                self._has_paths = False
            else:
                self._has_paths = True
        return self._has_paths
