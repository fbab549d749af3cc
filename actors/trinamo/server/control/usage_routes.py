"""The control requests `/_trinamo/usage`: the report, recordings, and clearing (docs/usage.md)."""

from typing import Any, Final

from trinamo.gateway.control_routes import SIGNER, Act, BadControlRequest
from trinamo.server.control.usage import ClusterUsage
from trinamo.usage.costs import RUNS, RUNS_MAX
from trinamo.usage.meter import RECORDINGS_MAX
from trinamo.usage.snapshot import PARTS

_PARAMETERS: Final = ("table", "account", "region", "runs", "series", "recording")
_NAME_SIZE_MAX: Final = 64

Tree = dict[str, Any]


def usage_routes(usage: ClusterUsage, *, shared: bool) -> dict[tuple[str, str], Act]:
    """In a `shared` cluster all accounts and Regions have the same tables, and so the same usage."""

    async def show(query: Tree) -> Tree:
        for name in query:
            if name not in _PARAMETERS:
                raise BadControlRequest(f"usage takes {', '.join(_PARAMETERS)}, not {name!r}")
        runs, recording = _runs(query.get("runs", str(RUNS))), query.get("recording")
        if recording is not None and not usage.meter.is_recording(recording):
            raise BadControlRequest(
                f"there is no recording {recording!r}; only the last {RECORDINGS_MAX} are kept"
            )
        selection = {name: query.get(name) for name in (("table",) if shared else _PARAMETERS[:3])}
        series = query.get("series", "0") not in ("0", "false")
        parts = PARTS if series else ("counts", "minutes", "keys")
        await usage.wait_for_replication()
        snapshot = await usage.snapshot(parts, recording=recording, **selection)
        return usage.report(snapshot, runs=runs, series=series, **selection)

    async def record(body: Tree) -> Tree:
        body.pop(SIGNER, None)  # a recording has all accounts, and each reads its own
        name = next(iter(body.values()), None)
        if list(body) not in (["begin"], ["end"]) or not (
            isinstance(name, str) and 0 < len(name) <= _NAME_SIZE_MAX
        ):
            raise BadControlRequest('usage takes {"begin": "NAME"} or {"end": "NAME"}, for a recording')
        await usage.wait_for_replication()
        await usage.record_everywhere(body)
        return {}

    async def clear(body: Tree) -> Tree:
        account = body.pop(SIGNER, None)
        if body:
            raise BadControlRequest(f"usage is cleared with {{}}, not {next(iter(body))!r}")
        await usage.clear(None if shared else account, keep_load=True)
        return {}

    return {("GET", "usage"): show, ("POST", "usage"): record, ("DELETE", "usage"): clear}


def _runs(text: str) -> int:
    if not (text.isascii() and text.isdigit() and len(text) < 20 and 1 <= int(text) <= RUNS_MAX):
        raise BadControlRequest(f"runs is a whole number from 1 to {RUNS_MAX:,}, not {text!r}")
    return int(text)
