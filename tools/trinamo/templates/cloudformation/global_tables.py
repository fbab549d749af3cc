"""`AWS::DynamoDB::GlobalTable`, which CDK's TableV2 writes too, and the custom resource for a replica of CDK's older Table.

Each replica is read as the table that it is in its Region. That of the stack is created, and the others are added to it.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.model.settings.throughput import NO_LIMIT
from trinamo.server.init.unknown import Setting
from trinamo.templates.accounting import unwatched
from trinamo.templates.cloudformation.tables import (
    add_optional,
    add_stream_settings,
    common_request,
    completed,
    global_indexes,
)
from trinamo.templates.cloudformation.template import Node
from trinamo.templates.misspellings import Misdeclared
from trinamo.templates.reading import DeclaredReplica, Request, members, text_of
from trinamo.templates.scaling import TRACKING, add_target_tracking, typed_scaling
from trinamo.templates.settings import INSIGHTS, REPLICAS, typed

CDK_REPLICA: Final = "Custom::DynamoDBReplica"

_INDEXES: Final = "GlobalSecondaryIndexes"
_OF_CAPACITY: Final = tuple(
    f"{kind}{mode}ThroughputSettings" for kind in ("Read", "Write") for mode in ("Provisioned", "OnDemand")
)
_OF_SCALING: Final = ("SeedCapacity", "MinCapacity", "MaxCapacity", TRACKING)
_THROUGHPUT: Final = (Setting.BILLING_MODE, Setting.CAPACITY, Setting.ON_DEMAND_LIMIT, Setting.SCALING)
_OF_REPLICA: Final = (
    *(Setting.TABLE_CLASS, Setting.ENCRYPTION, Setting.PROTECTION, Setting.RECOVERY, Setting.INSIGHTS),
    *(Setting.TAG, Setting.STREAM_TAG, Setting.POLICY, Setting.STREAM_POLICY),
)


class _Replica(NamedTuple):
    """The table in one Region, and the settings of its auto scaling by index and by `Read` or `Write`."""

    node: Node
    request: Request
    scaling: dict[tuple[str, str], Request]


def read_global_table(name: str, resource: Node) -> None:
    """Read a global table. Raises `ValueError`."""
    template, properties = resource.template, resource["Properties"]
    reading, here = template.reading, template.region or DEFAULT_REGION
    written: dict[str, Node] = {}
    unknown_count = len(reading.found.unknown)
    with reading.optional(f"Replicas of table {name}", *REPLICAS):
        for each in properties["Replicas"].elements():
            with reading.optional(f"this replica of table {name}", *REPLICAS):
                written[_region(each)] = each
    if here not in written and len(reading.found.unknown) > unknown_count:
        reading.mark_unknown(*_OF_REPLICA, *_THROUGHPUT)  # the unknown replica may be the one in this Region
    written = written or {here: properties.child("Replicas", None)}
    home = here if here in written else next(iter(written))
    replicas = {}
    for region, each in written.items():
        with reading.about(name, None if region == home else region):  # the others inherit from the first
            replicas[region] = _read_replica(name, properties, each)
    first = replicas.pop(home)
    if home != here:  # AWS refuses this, but often the Region of the stack is just not known
        reading.note(
            f"{properties['Replicas'].source}: table {name} has no replica in {here}, but is created there too"
        )
    for created_in in dict.fromkeys((template.region, template.region if home == here else home)):
        reading.add_table(resource.source, first.request, created_in)
        _add_scaling(first, created_in)

    strong, witnesses = False, list[str]()
    with reading.optional(f"MultiRegionConsistency of table {name}", *REPLICAS):
        mode = properties["MultiRegionConsistency"].setting()
        if mode not in (None, "EVENTUAL", "STRONG"):
            raise Misdeclared(
                f"{properties['MultiRegionConsistency'].source}: this must be EVENTUAL or STRONG"
            )
        witnesses = [_region(each) for each in properties["GlobalTableWitnesses"].elements()]
        strong = mode == "STRONG"
    for region, replica in replicas.items():
        settings, updates = _without_inherited(replica.request, first.request), list[tuple[str, Request]]()
        with reading.optional(f"the auto scaling of the replica in {region}", Setting.SCALING):
            updates += _read_scaling_updates(region, replica, first)
        reading.found.replicas.append(
            DeclaredReplica(replica.node.source, name, home, region, settings, strong, updates)
        )
    reading.found.replicas += [DeclaredReplica(resource.source, name, home, each, None) for each in witnesses]


def read_cdk_replica(resource: Node) -> None:
    """Read a resource of the type `CDK_REPLICA`. Raises `ValueError`."""
    template, properties = resource.template, resource["Properties"]
    table, region = properties["TableName"].text(), _region(properties)
    template.reading.found.replicas.append(
        DeclaredReplica(resource.source, table, template.region, region, {})
    )


def _region(replica: Node) -> str:
    return text_of(replica["Region"].setting(), replica["Region"].source)


def _read_replica(name: str, properties: Node, replica: Node) -> _Replica:
    reading = properties.template.reading
    request = common_request(name, properties, _OF_CAPACITY)
    encryption = request.get("SSESpecification")
    with reading.optional(f"a part of a replica of table {name}", *_OF_REPLICA):
        add_optional(request, replica)
        if "StreamSpecification" in request and replica["ReplicaStreamSpecification"].value is not None:
            add_stream_settings(request, replica["ReplicaStreamSpecification"])
    request["SSESpecification"] = encryption  # a replica has only the key
    with reading.optional("the encryption key", Setting.ENCRYPTION):
        if encryption and (key := replica["SSESpecification"]["KMSMasterKeyId"].evaluate()):
            encryption |= {"SSEType": "KMS", "KMSMasterKeyId": key}

    settings = {"": dict[str, Any]()}
    for index in request.get(_INDEXES, ()):
        settings[str(index.get("IndexName"))] = {each: index.pop(each, None) for each in _OF_CAPACITY}
    request["BillingMode"], mode = "PAY_PER_REQUEST", request.get("BillingMode", "PROVISIONED")
    scaling: dict[tuple[str, str], Request] = {}
    with reading.optional(
        f"the capacity of table {name}, which is on demand here,", *_THROUGHPUT, Setting.INSIGHTS
    ):
        for deferred in settings.values():
            deferred |= {each: member and member().setting() for each, member in deferred.items()}
        for each in _OF_CAPACITY:
            settings[""][each] = replica[each].setting() or properties[each].setting()
        for index in global_indexes(name, replica[_INDEXES]):
            if str(index.get("IndexName")) not in settings:
                raise Misdeclared(
                    f"{replica[_INDEXES].source}: table {name} has no index {index.get('IndexName')}: correct or remove it"
                )
            settings[str(index.get("IndexName"))].update(index)
        holders = _holders(request)
        found = {}
        for index, written in settings.items():
            owner = f"index {index} of table {name}" if index else f"table {name}"
            with reading.accounted(written, properties.source, owner, ("IndexName", INSIGHTS)) as watched:
                found[index] = _capacity(watched, mode, replica)
        for index, (capacity, scaled) in found.items():
            holders[index] |= capacity | ({INSIGHTS: own} if (own := settings[index].get(INSIGHTS)) else {})
            scaling |= {(index, kind): each for kind, each in scaled.items()}
        request["BillingMode"] = "PROVISIONED" if mode == "PROVISIONED" else "PAY_PER_REQUEST"
    return _Replica(replica, completed(request, properties), scaling)


def _capacity(settings: Mapping[str, Any], mode: str, replica: Node) -> tuple[Request, dict[str, Request]]:
    """Return the members of CreateTable for the capacity of a table or index, and its auto scaling. Raises `ValueError`."""
    source = replica.source
    if mode != "PROVISIONED":
        limits: Request = {}
        for kind in ("Read", "Write"):
            limits |= members(settings.get(f"{kind}OnDemandThroughputSettings"), source)
        return {"OnDemandThroughput": limits or None}, {}
    units, scaled = {}, {}
    for kind in ("Read", "Write"):
        given = members(settings.get(f"{kind}ProvisionedThroughputSettings"), source)
        written = members(given.get(f"{kind}CapacityAutoScalingSettings"), source)
        scaling = typed_scaling({name: unwatched(written.get(name)) for name in _OF_SCALING}, source)
        first = scaling.get("SeedCapacity") or scaling.get("MinCapacity")
        units[f"{kind}CapacityUnits"] = found = typed(given.get(f"{kind}CapacityUnits") or first, "Units")
        if type(found) is not int or found < 1:
            error = ValueError if replica.value is None else Misdeclared  # an unknown replica may have them
            raise error(
                f"{source}: {kind}ProvisionedThroughputSettings with a capacity are missing: add them, or set "
                "BillingMode to PAY_PER_REQUEST"
            )
        if scaling:
            scaled[kind] = scaling
    return {"ProvisionedThroughput": units}, scaled


def _add_scaling(replica: _Replica, region: str | None) -> None:
    reading, source = replica.node.template.reading, replica.node.source
    for (index, kind), settings in replica.scaling.items():
        with reading.optional("this auto scaling", Setting.SCALING, only_adds=True):
            target = replica.request["TableName"], index, kind
            add_target_tracking(
                reading, source, region, target, settings, members(settings.get(TRACKING), source)
            )


def _holders(request: Request) -> dict[str, Request]:
    """Return a table and its global indexes by name."""
    return {"": request} | {str(each.get("IndexName")): each for each in request.get(_INDEXES, ())}


def _without_inherited(request: Request, first: Request) -> Request:
    """Return the settings of a replica. One that names no class or limit does not have those of the first."""
    own = _holders(request)
    for index, holder in _holders(first).items():
        if "MaxReadRequestUnits" in holder.get("OnDemandThroughput", ()):
            own[index].setdefault("OnDemandThroughput", {}).setdefault("MaxReadRequestUnits", NO_LIMIT)
    return {"TableClass": "STANDARD", **request}


def _read_scaling_updates(region: str, replica: _Replica, first: _Replica) -> Iterator[tuple[str, Request]]:
    """Yield the operations for the auto scaling of reads, where it differs from what a new replica is given."""
    table = {"TableName": replica.request["TableName"]}
    for index in _holders(replica.request):
        settings = replica.scaling.get((index, "Read"))
        if settings == first.scaling.get((index, "Read")):
            continue
        update: Request = {"AutoScalingDisabled": True}
        if settings is not None:
            update = {
                "MinimumUnits": settings.get("MinCapacity"),
                "MaximumUnits": settings.get("MaxCapacity"),
                "ScalingPolicyUpdate": {TRACKING: settings.get(TRACKING)},
            }
        of_index = [{"IndexName": index, "ProvisionedReadCapacityAutoScalingUpdate": update}]
        member = (
            {"ReplicaGlobalSecondaryIndexUpdates": of_index}
            if index
            else {"ReplicaProvisionedReadCapacityAutoScalingUpdate": update}
        )
        yield "UpdateTableReplicaAutoScaling", {**table, "ReplicaUpdates": [{"RegionName": region, **member}]}
