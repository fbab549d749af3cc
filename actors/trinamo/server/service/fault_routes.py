"""The control requests `/_trinamo/faults`. A fault selects tables by name in all accounts (`trinamo.faults.verbs`)."""

from collections import Counter
from typing import Final

from trinamo.base import OperatingError
from trinamo.faults import InvalidFault
from trinamo.gateway.control_routes import BadControlRequest, ControlRequest, Route, Scope, Tree
from trinamo.server.control.live_cluster import everywhere
from trinamo.server.service.cluster import Cluster

_COUNTS: Final = ("matched", "fired")


def fault_routes(cluster: Cluster) -> list[Route]:
    async def show(request: ControlRequest) -> Tree:
        """Each process counts what the faults affect there."""
        processes = await everywhere(cluster, "show")
        counts: Counter[tuple[str, str]] = Counter()
        for shown in processes:
            for fault in shown["faults"]:
                counts.update({(fault["id"], name): fault[name] for name in _COUNTS})
        faults = processes[0]["faults"]
        if (account := request.confined_to) is not None:
            records = (each for node in cluster.nodes for each in node.view.tables.values())
            own = {None, *(each.spec.name for each in records if each.owner == account)}
            faults = [each for each in faults if each.get("table") in own]
        return {"faults": [each | {name: counts[each["id"], name] for name in _COUNTS} for each in faults]}

    async def inject(request: ControlRequest) -> Tree:
        try:
            result = await cluster.faults.request(request.parameters)
        except (InvalidFault, OperatingError) as error:
            raise _rejection(error) from None
        await cluster.faults.share()
        return result

    async def remove(request: ControlRequest) -> Tree:
        faults = cluster.faults
        try:
            removed = [faults.remove(request.path["id"])] if request.path else faults.clear()
        except InvalidFault as error:
            raise _rejection(error) from None
        await faults.share()
        return {"removed": removed}

    return [
        Route("GET", "faults", show, Scope.OWN_ACCOUNT),
        Route("POST", "faults", inject, Scope.WHOLE_CLUSTER),
        Route("DELETE", "faults", remove, Scope.WHOLE_CLUSTER),
        Route("DELETE", "faults/{id}", remove, Scope.WHOLE_CLUSTER),
    ]


def _rejection(error: Exception) -> BadControlRequest:
    return error if isinstance(error, BadControlRequest) else BadControlRequest(str(error))
