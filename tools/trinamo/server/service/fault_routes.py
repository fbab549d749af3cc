"""The control requests `/_trinamo/faults`.

A fault selects tables by name in all accounts (`trinamo.faults.verbs`). A confined signer has only faults within its account.
"""

from collections import Counter
from typing import Final

from trinamo.base import OperatingError, Tree
from trinamo.faults import Fault, InvalidFault, Kind
from trinamo.faults.selection import split_table_arn, within
from trinamo.faults.verbs import read_verb
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.live_cluster import everywhere
from trinamo.server.service.cluster import Cluster

_COUNTS: Final = ("matched", "fired")


def fault_routes(cluster: Cluster) -> list[Route]:
    async def show(request: ControlRequest) -> Tree:
        """List the faults, with the sums of their counts. Each process counts only what the faults affect there."""
        processes = await everywhere(cluster, "show")
        counts: Counter[tuple[str, str]] = Counter()
        for shown in processes:
            for fault in shown["faults"]:
                counts.update({(fault["id"], name): fault[name] for name in _COUNTS})
        faults = processes[0]["faults"]
        if (account := request.confined_to) is not None:
            # A confined signer sees the faults of its account, and those for all accounts that can affect its tables.
            records = (each for node in cluster.nodes for each in node.view.tables.values())
            # None stands for a fault that names no table.
            own_tables = {None, *(record.spec.name for record in records if record.owner == account)}
            faults = [
                listed
                for listed in faults
                if (
                    listed["account"] == account if "account" in listed else listed.get("table") in own_tables
                )
            ]
        return {"faults": [each | {name: counts[each["id"], name] for name in _COUNTS} for each in faults]}

    async def inject(request: ControlRequest) -> Tree:
        try:
            if request.confined_to is None:
                result = await cluster.faults.request(request.parameters)
            else:
                result = {"id": _add_within(cluster, request.confined_to, request.parameters).id}
        except (InvalidFault, OperatingError) as error:
            raise error if isinstance(error, BadControlRequest) else BadControlRequest(str(error)) from None
        await cluster.faults.share()
        return result

    async def remove(request: ControlRequest) -> Tree:
        faults, account, id_ = cluster.faults, request.confined_to, request.path.get("id")
        removable = (
            [each.id for each in faults.active] if account is None else faults_within(cluster, account)
        )
        # A request without an ID removes all faults that the signer may remove.
        if id_ not in (None, *removable):
            raise BadControlRequest(f"there is no fault {id_!r}")
        removed = [faults.remove(each) for each in removable if id_ in (None, each)]
        await faults.share()
        return {"removed": removed}

    return [
        Route("GET", "faults", show, Scope.OWN_ACCOUNT, summary="Lists the active faults."),
        Route("POST", "faults", inject, Scope.OWN_ACCOUNT, summary="Injects a fault."),
        Route("DELETE", "faults", remove, Scope.OWN_ACCOUNT, summary="Ends all faults."),
        Route("DELETE", "faults/{id}", remove, Scope.OWN_ACCOUNT, summary="Ends one fault."),
    ]


def faults_within(cluster: Cluster, account: str) -> list[str]:
    """Return the ids of the faults that affect only an account."""
    return [fault.id for fault in cluster.faults.active if fault.fields.get("account") == account]


def _add_within(cluster: Cluster, account: str, body: Tree) -> Fault:
    """Add a fault that affects only the tables and requests of an account. Raises `InvalidFault`.

    Only faults of requests and of GSIs can be limited to an account. The others act on nodes or Regions, which all
    accounts share.
    """
    verb, checked = read_verb(body)
    if verb.kind not in (Kind.REQUEST, Kind.INDEX):
        raise InvalidFault(f"{body['verb']} affects all accounts of --auth, so it needs --control-token")
    fields = within(account, split_table_arn(checked, cluster.node_config.namespace))
    return cluster.injector.add(verb, fields)
