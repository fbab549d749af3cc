"""Keeps the subprocesses of tests away from the developer's tables at a running server, or warns that it cannot.

The tests have their own account or sandbox at that server, which their access key selects. A subprocess may need its keys
for other services, so they stay. Instead, each environment variable with the server's URL gets a path that selects the
account:

    http://localhost:8000   becomes   http://localhost:8000/_account/ID

If chaos has copied the server's tables into this process (`server_copy`), the variable names the copy. A URL in the
command line cannot be replaced, and causes a warning.

This code runs inside `Popen`, also in tests that block their sockets. So a request that cannot be sent fails no test.
"""

import re
import warnings
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Final
from urllib.parse import urlsplit

from trinamo.testing.patches.sensing import unsensed
from trinamo.testing.routing import environment
from trinamo.testing.routing.destinations import Aim
from trinamo.testing.routing.ports import accepts_connections, is_this_machine
from trinamo.testing.routing.router import is_same_server
from trinamo.testing.shared.backends import ServerIsDown
from trinamo.testing.shared.cluster import SharedCluster
from trinamo.testing.shared.options import WrongOptions

# A URL without a path. Its groups are the URL without a final slash, and the port.
_URL: Final = re.compile(r"((?:https?|tcp)://(?:[\w.-]+|\[::1\])(?::(\d{1,5}))?)/?(?![\w/.:-])")
_PORT_MAX: Final = 65_535
_EARLY_SECONDS_MAX: Final = 2.0  # short, because the tests of this run may never use the server
_SPARE_ACCOUNT: Final = "404404404404"
"""Replaces the sandbox if a test has blocked its sockets. A subprocess finds no tables there, and so harms none."""
_IN_COMMAND: Final = (
    "Its command has that URL. Let it read AWS_ENDPOINT_URL_DYNAMODB, or pass the URL in another variable."
)
_NO_PATHS: Final = (
    "A server with --auth, or before version 0.15, takes the account only from the key."
    " Pass the keys of dynamodb_cluster.credentials(policy) to the subprocess."
)


class Subprocesses:
    """`server` is the URL of `dynamodb_endpoint`. `warn` gets a URL whose tables are in danger, and the reason."""

    def __init__(self, shared: SharedCluster, server: str | None, warn: Callable[[str, str], None]) -> None:
        self._shared = shared
        self._router = shared.router
        self._server = server
        self._warn = warn
        self._has_paths: bool | None = None
        """Whether the server has paths for accounts. It is None until the server has been asked."""
        self._has_refused_early = False
        """A fixture may still set the server's control token, so this counts only if the server cannot be asked again."""
        self._open_urls: set[str] = set()
        """The other servers that were found open. Each is probed only until then."""

    def ask_server(self) -> None:
        """Ask whether the server has paths for accounts. Call this before a test can block its sockets."""
        server = self._server
        has_account = self._router.account is not None or self._shared.extensions.uses_sandbox
        if server is None or server != self._router.url or not has_account or not _may_be_open(server):
            return
        from trinamo.model.requests import account_paths

        answer = _accepts_path(server + account_paths.PREFIX + _SPARE_ACCOUNT, _EARLY_SECONDS_MAX)
        self._has_paths, self._has_refused_early = answer or None, answer is False

    def variables_for(self, given: Mapping[str, object], command: str) -> dict[str, str]:
        """Return the variables to replace in the environment of a subprocess."""
        texts = {name: value for name, value in given.items() if isinstance(value, str)}
        urls = {name: url for name, value in texts.items() if (url := _url_of(_URL.fullmatch(value)))}
        # A variable with DYNAMO in its name is probably an endpoint, whose tables no reset would restore.
        for name, url in urls.items():
            if "DYNAMO" in str(name).upper() and self._is_other_server(url):
                self._warn(
                    url,
                    f"{name} has that URL. Set it to dynamodb_url, or list the URL in dynamodb_other_endpoints.",
                )
        if self._server is None or self._server in self._router.kept:
            return {}
        names = [name for name, url in urls.items() if self._is_server(url)]
        is_in_command = any(self._is_server(_url_of(each)) for each in _URL.finditer(command))
        if not (names or is_in_command):
            return {}
        with unsensed():  # our own requests are no side effects of the test
            replacement = self._url_for(self._server, texts.get("AWS_ACCESS_KEY_ID", ""), is_in_command)
        if replacement is None or not names:
            return {}
        self._router.redirects.for_subprocess = self._server, replacement
        return dict.fromkeys(names, replacement)

    def _is_server(self, url: str | None) -> bool:
        return url is not None and self._server is not None and is_same_server(self._server, url)

    def _is_other_server(self, url: str) -> bool:
        """Whether a URL leads to a server that the project has chosen, that may be running, and that is neither ours nor `dynamodb_endpoint`."""
        router = self._router
        if not router.is_routing or self._is_server(url) or router.is_cluster(url):
            return False
        if router.aim_of(url, is_chosen=True) is not Aim.CHOSEN:
            return False
        if url not in self._open_urls and _may_be_open(url):
            self._open_urls.add(url)
        return url in self._open_urls

    def _url_for(self, server: str, key: str, is_in_command: bool) -> str | None:
        """Return the URL that a subprocess with this access key gets in place of the server's. None keeps the server's URL."""
        from trinamo.gateway.http.keyring import is_issued
        from trinamo.model.requests import account_paths

        url = self._router.url
        if url == server:  # otherwise chaos has copied the server
            account = self._account(server)
            # Without an account of the tests, no path is needed. A key that the server has issued, or that the test has
            # chosen for another sandbox or an unused account, must keep its own account.
            if account is None or is_issued(key) or self._router.is_key_of_test(key):
                return None
            url += account_paths.PREFIX + account
        is_served = url == self._router.url or self._serves(url)
        # With the tests' own key, the subprocess is in the right account at any URL.
        if key != self._router.account and (is_in_command or not is_served):
            self._warn(server, _IN_COMMAND if is_served else _NO_PATHS)
        return url if is_served else None

    def _account(self, server: str) -> str | None:
        """Return the tests' account at the server. If they use a sandbox that does not exist yet, try to create it first."""
        from trinamo.testing.clusters.sandboxed import SandboxedCluster

        shared = self._shared
        if not shared.extensions.uses_sandbox:
            return self._router.account
        # At a closed port, the subprocess may be the server itself.
        if shared.cluster is None and self._is_sandbox_blocked(server) and _may_be_open(server):
            return _SPARE_ACCOUNT
        return shared.cluster._account if isinstance(shared.cluster, SandboxedCluster) else None

    def _is_sandbox_blocked(self, server: str) -> bool:
        """Try to create the tests' sandbox. Return whether a test's blocked sockets may have prevented that."""
        with _despite_blocked_sockets():
            try:
                self._shared.settle()
            except ServerIsDown:
                # Sockets that raise `OSError` look the same. Another machine is never probed, so it must have responded before.
                return is_this_machine(urlsplit(server).hostname or "") or bool(self._has_paths)
            except WrongOptions:  # the server has rejected the sandbox, so the sockets work
                pass
            return False
        return self._shared.cluster is None

    def _serves(self, url: str) -> bool:
        """Whether the server accepts a URL with an account's path. It is asked only until it has answered."""
        if self._has_paths is None:
            self._has_paths = _accepts_path(url)
        # Without an answer, the path is the safe choice. At worst, requests for it fail.
        return not self._has_refused_early if self._has_paths is None else self._has_paths


def _accepts_path(url: str, seconds_max: float | None = None) -> bool | None:
    """Ask a server whether it accepts a URL with an account's path. None means that it could not be asked."""
    from trinamo.testing.clusters.running import ControlRefused, RunningCluster

    with _despite_blocked_sockets(), suppress(ConnectionError):
        try:
            # Any control request will do. A server without such paths refuses it.
            RunningCluster(url, None, environment.REGION, seconds_max).control("GET", "regions")
        except ControlRefused:
            return False
        return True
    return None


@contextmanager
def _despite_blocked_sockets() -> Iterator[None]:
    """End the block quietly if a test's fixture objects to a socket. It may warn, raise any error, or call `pytest.fail`."""
    try:
        with warnings.catch_warnings(action="ignore"):
            yield
    except (KeyboardInterrupt, SystemExit):
        raise
    except BaseException:  # noqa: BLE001  # pytest's outcomes are no instances of `Exception`
        return


def _may_be_open(url: str) -> bool:
    """Whether a server may listen at a URL. Another machine is never probed."""
    parts = urlsplit(url)
    host, port = parts.hostname or "", parts.port or (443 if parts.scheme == "https" else 80)
    with unsensed():
        return not is_this_machine(host) or accepts_connections(host, port)


def _url_of(found: re.Match[str] | None) -> str | None:
    return found[1] if found and int(found[2] or 0) <= _PORT_MAX else None
