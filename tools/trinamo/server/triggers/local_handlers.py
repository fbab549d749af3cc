"""What the local handlers of a cluster know about it: its URL, and their account and Region."""

import json
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

import attrs
import trio

from trinamo.base import run_mark
from trinamo.model.requests import account_paths
from trinamo.server.triggers.functions import Function, LocalHandler
from trinamo.world import Clock

if TYPE_CHECKING:
    from trinamo.gateway.http.sigv4 import Credentials


@attrs.define(eq=False)
class LocalHandlers:
    """`account` and `region` apply to a trigger that names none."""

    clock: Clock
    account: str
    region: str
    auth: "Credentials | None"
    mark: str = attrs.field(default="", init=False)
    """That of the test run to which the handlers belong, if any."""
    test_keys: dict[str, str] = attrs.field(factory=dict, init=False)
    """The variables with the keys that this run has chosen for another emulator."""
    project_root: Path | None = attrs.field(default=None, init=False)
    """Under chaos, the requests of a Node.js handler name its lines, relative to this folder."""
    is_muted: bool = attrs.field(default=False, init=False)
    """Whether the handlers' output is dropped, as in a hidden execution of chaos."""
    _url: str = attrs.field(default="", init=False)
    _serving: trio.Event = attrs.field(factory=trio.Event, init=False)

    def serve_at(self, url: str) -> None:
        """Let the handlers start. Until the cluster accepts requests, theirs would only use up the timeout."""
        self._url = url
        self._serving.set()

    def function(
        self,
        handler: LocalHandler,
        account: str | None,
        region: str | None,
        nursery: trio.Nursery,
        on_output: Callable[[Sequence[str]], None] | None = None,
    ) -> Function:
        """Return the function that calls a handler in its own process, which ends with the nursery.

        `on_output` gets a copy of the lines that the handler prints.
        """
        from trinamo.server.triggers.handler_process import HandlerProcess, write_to_stderr

        account, region = account or self.account, region or self.region
        environment = partial(self._environment, handler, account, region)

        def write(lines: Sequence[str]) -> None:
            if not self.is_muted:
                write_to_stderr(lines)
                if on_output is not None:
                    on_output(lines)

        arn = handler.arn(account, region)
        return HandlerProcess(handler, arn, environment, self.clock, nursery, write).invoke

    async def _environment(self, handler: LocalHandler, account: str, region: str) -> dict[str, str]:
        await self._serving.wait()
        variables = handler.environment(self._url, region, self.auth, handler.own_key)
        variables |= self.test_keys
        if self.auth is None and account != self.account:
            if self.test_keys:  # the other emulator needs them, so the URL must choose the account
                names = "AWS_ENDPOINT_URL_DYNAMODB", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS"
                variables |= dict.fromkeys(names, self._url + account_paths.PREFIX + account)
            else:
                variables["AWS_ACCESS_KEY_ID"] = account  # a key of twelve digits chooses its account
        if self.project_root is not None and handler.node_module:
            preload = json.dumps(Path(__file__).with_name("caller_header.cjs").as_posix(), ensure_ascii=False)
            variables["NODE_OPTIONS"] = f"{variables.get('NODE_OPTIONS', '')} --require {preload}".lstrip()
            variables["TRINAMO_ROOT"] = str(self.project_root)
        if self.mark:
            variables[run_mark.VARIABLE] = run_mark.app_id(variables.get(run_mark.VARIABLE, ""), self.mark)
        return handler.with_lambda_variables(variables)
