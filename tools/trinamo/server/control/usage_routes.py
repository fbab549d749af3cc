"""The control requests `/_trinamo/usage`: the report, recordings, and clearing (docs/dynamodb/usage.md)."""

from typing import Final

from trinamo.access.namespaces import Namespace
from trinamo.base import Tree
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.usage import ClusterUsage
from trinamo.usage.costs import RUNS, RUNS_MAX
from trinamo.usage.meter import RECORDINGS_MAX
from trinamo.usage.snapshot import PARTS

_PARAMETERS: Final = ("table", "account", "region", "runs", "series", "recording")
_NAME_SIZE_MAX: Final = 64


def usage_routes(usage: ClusterUsage, namespace: Namespace, *, shared: bool) -> list[Route]:
    """In a `shared` cluster all accounts and Regions have the same tables, and so the same usage. Sandboxes have their own."""

    async def show(request: ControlRequest) -> Tree:
        query = request.parameters
        for name in query:
            if name not in _PARAMETERS:
                raise BadControlRequest(f"usage takes {', '.join(_PARAMETERS)}, not {name!r}")
        runs = _runs(query.get("runs", str(RUNS)))
        recording = _recording(request, query["recording"]) if "recording" in query else None
        if recording is not None and not usage.meter.is_recording(recording):
            raise BadControlRequest(
                f"there is no recording {query['recording']!r}; only the last {RECORDINGS_MAX} are kept"
            )
        selection: Tree = {name: query.get(name) for name in (("table",) if shared else _PARAMETERS[:3])}
        if namespace.is_sandbox(query.get("account", "")):
            selection["account"] = query["account"]
        selection["aliased"] = usage.aliased(namespace.aliases.targets, **selection)
        series = query.get("series", "0") not in ("0", "false")
        parts = PARTS if series else ("counts", "minutes", "keys")
        await usage.wait_for_replication()
        snapshot = await usage.snapshot(parts, recording=recording, **selection)
        return usage.report(snapshot, runs=runs, series=series, **selection)

    async def record(request: ControlRequest) -> Tree:
        body = request.parameters
        name = next(iter(body.values()), None)
        if list(body) not in (["begin"], ["end"]) or not (
            isinstance(name, str) and 0 < len(name) <= _NAME_SIZE_MAX
        ):
            raise BadControlRequest('usage takes {"begin": "NAME"} or {"end": "NAME"}, for a recording')
        await usage.wait_for_replication()
        await usage.record_everywhere(dict.fromkeys(body, _recording(request, name)))
        return {}

    async def clear(request: ControlRequest) -> Tree:
        if body := request.parameters:
            raise BadControlRequest(f"usage is cleared with {{}}, not {next(iter(body))!r}")
        await usage.clear(request.confined_to if shared else request.account, keep_load=True)
        return {}

    return [
        Route("GET", "usage", show, Scope.OWN_ACCOUNT, summary="Returns capacity units, hot keys and cost."),
        Route("POST", "usage", record, Scope.OWN_ACCOUNT, summary="Begins or ends a recording."),
        Route("DELETE", "usage", clear, Scope.OWN_ACCOUNT, summary="Clears the usage."),
    ]


def _recording(request: ControlRequest, name: str) -> str:
    """Return the name of a recording in the meter. An account cannot end or restart those of others."""
    return name if request.confined_to is None else f"{request.confined_to}/{name}"


def _runs(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) < 20 and 1 <= int(text) <= RUNS_MAX):
        raise BadControlRequest(f"runs must be an integer from 1 to {RUNS_MAX:,}, not {text!r}")
    return int(text)
