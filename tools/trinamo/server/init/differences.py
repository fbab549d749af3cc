"""How an existing table differs from its declaration, and the request that removes each difference. Pure.

1. Differences come in an order in which their requests can be sent: removals, capacity, additions, and replicas last.
2. A request may be only the first step. A changed GSI is deleted, and the next comparison finds that it is missing.
3. What changes without anybody's request is no difference: capacity under auto scaling, and warm throughput that has grown.
4. Unknown is not absent. `Comparison.is_unknown` tells which differences only come from a value that was left out.
"""

import json
from collections.abc import Iterator, Mapping
from copy import deepcopy
from typing import Any, Final

import attrs

from trinamo.model.regions.replica_updates import MODE
from trinamo.model.requests.operations import AUTO_SCALING_PREFIX
from trinamo.model.scaling.targets import READ
from trinamo.model.settings.throughput import NO_LIMIT
from trinamo.server.init.state import (
    PUT_ACTION,
    PUT_POLICY,
    REGISTER,
    STREAM,
    TABLE,
    TARGET_NAMES,
    ScalingKey,
    TableState,
)
from trinamo.server.init.tables import InitialTable, Request
from trinamo.server.init.unknown import Setting

Step = tuple[str, Request]

GSIS: Final = "GlobalSecondaryIndexes"

_LSIS: Final = "LocalSecondaryIndexes"
_CHANGEABLE_INDEXES: Final = {
    GSIS: (Setting.GSI, "the GSI", "GlobalSecondaryIndexUpdates"),
    "VectorIndexes": (Setting.VECTOR_INDEX, "the vector index", "VectorIndexUpdates"),
}
_PROVISIONED: Final = "ProvisionedThroughput"
_ON_DEMAND: Final = "OnDemandThroughput"
_WARM: Final = "WarmThroughput"
_UNITS: Final = {
    _PROVISIONED: ("capacity", "ReadCapacityUnits", "WriteCapacityUnits"),
    _ON_DEMAND: ("on-demand limit", "MaxReadRequestUnits", "MaxWriteRequestUnits"),
    _WARM: ("warm throughput", "ReadUnitsPerSecond", "WriteUnitsPerSecond"),
}
_SETTING_OF_UNITS: Final = {
    _PROVISIONED: Setting.CAPACITY,
    _ON_DEMAND: Setting.ON_DEMAND_LIMIT,
    _WARM: Setting.WARM_THROUGHPUT,
}
_SCALING: Final = {
    REGISTER: ("auto scaling", "DeregisterScalableTarget", ()),
    PUT_POLICY: ("scaling policy", "DeleteScalingPolicy", ("PolicyName",)),
    PUT_ACTION: ("scheduled action", "DeleteScheduledAction", ("ScheduledActionName",)),
}
"""For each operation: its noun, the operation that undoes it, and the members that this one needs besides the target."""
_TRACKING: Final = "TargetTrackingScalingPolicyConfiguration"
_OWN_READS: Final = (_PROVISIONED, _ON_DEMAND)


@attrs.frozen
class Difference:
    """A setting with its two values, where None is its absence. Without a `step`, only a new table can have the value."""

    setting: Setting
    subject: str
    found: str | None
    wanted: str | None
    step: Step | None
    loss: str | None = None
    """What the step would destroy."""
    region: str | None = None
    """Where the step is sent, if not to the Region of the table that differs."""
    name: str = ""
    """The key of the tag, or the name of the index."""

    @property
    def is_change(self) -> bool:
        """Whether it is neither an addition nor a removal."""
        return self.found is not None and self.wanted is not None

    def __str__(self) -> str:
        return (
            f"{self.subject}: the table has {self.found or 'none'}; the template has {self.wanted or 'none'}"
        )


@attrs.frozen
class Comparison:
    """A table in one Region, and what `table` declares for it."""

    table: InitialTable
    found: TableState
    wanted: TableState
    region: str

    def of_table(self) -> Iterator[Difference]:
        """Yield the differences of the table in its first Region, except for its list of replicas."""
        yield from self._keys()
        yield from self._removed_scaling()
        yield from self._removed_indexes()
        yield from self._billing_mode()
        yield from self._units()
        yield from self._added_indexes()
        yield from self._stream()
        yield from self._time_to_live()
        yield from self._table_class()
        yield from self._settings_replication()
        yield from self._local_settings()
        yield from self._declared_scaling()

    def of_replica(self, home: str) -> Iterator[Difference]:
        """Yield the differences in those settings that a replica does not share with the table in the Region `home`."""
        yield from self._own_scaling()
        yield from self._overrides(home)
        yield from self._local_settings()

    def is_unknown(self, difference: Difference) -> bool:
        """Whether the template may agree with the table, if all its values were known."""
        replaces_gsi = difference.setting is Setting.GSI and difference.is_change
        if replaces_gsi and any(map(self.is_unknown, self._billing_mode())):
            return True  # without its capacity, the GSI could be deleted but not created again
        return any(
            each.setting is difference.setting
            and each.name in (None, difference.name)
            and each.replica in (None, self.region)
            for each in self.table.unknown
            if difference.wanted is None or not each.only_adds
        )

    def _local_settings(self) -> Iterator[Difference]:
        yield from self._encryption()
        yield from self._protection()
        yield from self._recovery()
        # A stream's settings are compared when it is the declared stream.
        for resource in (TABLE, STREAM) if self.found.stream_view == self.wanted.stream_view else (TABLE,):
            yield from self._tags(resource)
            yield from self._policy(resource)
        yield from self._insights()

    def _update(self, **members: Any) -> Step:
        return self._step("UpdateTable", **members)

    def _step(self, operation: str, **members: Any) -> Step:
        return operation, {"TableName": self.table.name, **deepcopy(members)}

    # -- keys and indexes --

    def _keys(self) -> Iterator[Difference]:
        found, wanted = self.found, self.wanted
        yield from _if_different(
            Setting.KEY, "the key", _key(found, found.described), _key(wanted, wanted.described), None
        )
        for name, old, new in self._definitions(_LSIS):
            yield from _if_different(Setting.LSI, f"the LSI {name}", old, new, None)

    def _definitions(self, kind: str) -> Iterator[tuple[str, str | None, str | None]]:
        found, wanted = self.found.indexes(kind), self.wanted.indexes(kind)
        for name in found | wanted:
            yield name, _index(self.found, found.get(name)), _index(self.wanted, wanted.get(name))

    def _removed_indexes(self) -> Iterator[Difference]:
        """Yield the indexes that are not declared, or are declared differently."""
        for kind, (setting, noun, member) in _CHANGEABLE_INDEXES.items():
            for name, old, new in self._definitions(kind):
                if old is not None and old != new:
                    deletion = self._update(**{member: [{"Delete": {"IndexName": name}}]})
                    step = deletion if self._can_create(kind, name) else None
                    yield Difference(setting, f"{noun} {name}", old, new, step, name=name)

    def _added_indexes(self) -> Iterator[Difference]:
        for kind, (setting, noun, member) in _CHANGEABLE_INDEXES.items():
            for name, old, new in self._definitions(kind):
                if old is None:
                    types = self._key_types(kind, name)
                    creation = self._update(
                        **{member: [{"Create": self._declared(kind).get(name, {})}]},
                        AttributeDefinitions=[
                            {"AttributeName": each, "AttributeType": types[each]} for each in types
                        ],
                    )
                    step = creation if self._can_create(kind, name) else None
                    yield Difference(setting, f"{noun} {name}", old, new, step, name=name)

    def _key_types(self, kind: str, name: str) -> dict[str, str]:
        """Return the declared types of the attributes in an index's key. An undeclared index has none."""
        return {each: self.wanted.types[each] for each in _attributes(self._declared(kind).get(name, {}))}

    def _can_create(self, kind: str, name: str) -> bool:
        """Whether the existing table allows the declared index. If it does not, the old index must stay too."""
        types = self._key_types(kind, name)
        return all(types.get(each, code) == code for each, code in self._fixed_types().items())

    def _declared(self, kind: str) -> dict[str, Request]:
        return {each["IndexName"]: each for each in self.table.creation.get(kind) or ()}

    def _fixed_types(self) -> dict[str, str]:
        """Return the types of the attributes in the table's key and its LSIs, which no GSI can redefine."""
        keyed = self.found.described, *self.found.indexes(_LSIS).values()
        return {name: self.found.types.get(name, "") for each in keyed for name in _attributes(each)}

    # -- capacity --

    def _holders(self) -> Iterator[tuple[str, Request, Request]]:
        """Yield the two descriptions of the table, with the name "", and of each GSI that both have."""
        yield "", self.found.described, self.wanted.described
        found = self.found.indexes(GSIS)
        for name, index in self.wanted.indexes(GSIS).items():
            if name in found:
                yield name, found[name], index

    def _billing_mode(self) -> Iterator[Difference]:
        mode = self.wanted.billing_mode
        members: Request = {"BillingMode": mode}
        if mode == "PROVISIONED":
            units = {name: _units_of(wanted, _PROVISIONED) for name, _, wanted in self._holders()}
            members[_PROVISIONED] = units.pop("")
            if updates := [{"Update": {"IndexName": name, _PROVISIONED: units[name]}} for name in units]:
                members["GlobalSecondaryIndexUpdates"] = updates
        yield from _if_different(
            Setting.BILLING_MODE, "the billing mode", self.found.billing_mode, mode, self._update(**members)
        )

    def _units(self) -> Iterator[Difference]:
        for name, member, old, new in self._changed_units():
            given: Request = {
                member: {unit: NO_LIMIT if value is None else value for unit, value in new.items()}
            }
            if name:
                given = {"GlobalSecondaryIndexUpdates": [{"Update": {"IndexName": name, **given}}]}
            subject = f"the {_UNITS[member][0]}{_of_index(name)}"
            yield Difference(
                _SETTING_OF_UNITS[member], subject, _units_text(old), _units_text(new), self._update(**given)
            )

    def _changed_units(self) -> Iterator[tuple[str, str, Request, Request]]:
        """Yield an index or "", a kind of throughput, and its present and its new units."""
        if self.found.billing_mode != self.wanted.billing_mode:
            return
        scaled = {key.target for state in (self.found, self.wanted) for key in state.scaling}
        for name, found, wanted in self._holders():
            for member in _UNITS:
                old, new = _units_of(found, member), _units_of(wanted, member)
                declared = (self._declared(GSIS)[name] if name else self.table.creation).get(member) or {}
                for capacity, unit in zip(("Read", "Write"), old, strict=True):
                    if member == _WARM:
                        new[unit] = max(old[unit] or 0, declared.get(unit) or 0) or None
                    elif member == _PROVISIONED and ((name, capacity) in scaled or not old[unit]):
                        new[unit] = old[unit]  # Alternator describes no capacity for a GSI
                if old != new:
                    yield name, member, old, new

    def _overrides(self, home: str) -> Iterator[Difference]:
        """A replica's reads and class are changed from another Region. In its own, the change would reach all replicas."""

        def override(
            setting: Setting, subject: str, old: Any, new: Any, action: Request
        ) -> Iterator[Difference]:
            step = self._update(ReplicaUpdates=[{"Update": {"RegionName": self.region, **action}}])
            if old != new:
                yield Difference(setting, subject, old and str(old), new and str(new), step, region=home)

        for name, member, old, new in self._changed_units():
            if member in _OWN_READS:
                noun, unit, _ = _UNITS[member]
                action: Request = {f"{member}Override": {unit: new[unit] or NO_LIMIT}}
                action = {GSIS: [{"IndexName": name, **action}]} if name else action
                yield from override(
                    _SETTING_OF_UNITS[member],
                    f"the read {noun}{_of_index(name)}",
                    old[unit],
                    new[unit],
                    action,
                )
        wanted = self.wanted.table_class
        yield from override(
            Setting.TABLE_CLASS,
            "the table class",
            self.found.table_class,
            wanted,
            {"TableClassOverride": wanted},
        )

    def _own_scaling(self) -> Iterator[Difference]:
        """Application Auto Scaling would change the reads of all replicas. Writes are always scaled alike."""
        for index, _, _ in self._holders():
            target = self.wanted.scaling.get(ScalingKey(index, READ, REGISTER))
            policy = self.wanted.scaling.get(ScalingKey(index, READ, PUT_POLICY), {})
            update: Request = {"AutoScalingDisabled": True}
            if target is not None:
                tracking = dict(policy.get(_TRACKING, {}))
                tracking.pop("PredefinedMetricSpecification", None)
                update = {"MinimumUnits": target["MinCapacity"], "MaximumUnits": target["MaxCapacity"]}
                update["ScalingPolicyUpdate"] = {_TRACKING: tracking}
            own: Request = {"ReplicaProvisionedReadCapacityAutoScalingUpdate": update}
            if index:
                of_index = {"IndexName": index, "ProvisionedReadCapacityAutoScalingUpdate": update}
                own = {"ReplicaGlobalSecondaryIndexUpdates": [of_index]}
            step = self._step(
                "UpdateTableReplicaAutoScaling", ReplicaUpdates=[{"RegionName": self.region, **own}]
            )
            differences = *self._removed_scaling(of=(index, READ)), *self._declared_scaling(of=(index, READ))
            yield from (attrs.evolve(each, step=step) for each in differences)

    def _scaling_keys(self, of: tuple[str, str] | None) -> list[ScalingKey]:
        """With `of`, return only the target and the policy of this index and capacity."""
        if "scaling" in self.found.unread:
            return []
        keys = list(self.found.scaling | self.wanted.scaling)
        return (
            keys if of is None else [key for key in keys if key.target == of and key.operation != PUT_ACTION]
        )

    def _removed_scaling(self, of: tuple[str, str] | None = None) -> Iterator[Difference]:
        wanted = self.wanted.scaling
        for key in self._scaling_keys(of):
            goes_with_target = key.operation != REGISTER and ScalingKey(*key.target, REGISTER) not in wanted
            if key not in wanted and not goes_with_target:
                old, (_, removal, members) = self.found.scaling[key], _SCALING[key.operation]
                request = {each: old[each] for each in (*TARGET_NAMES, *members)}
                step = AUTO_SCALING_PREFIX + removal, deepcopy(request)
                yield Difference(Setting.SCALING, _scaling_subject(key), _scaling_text(old), None, step)

    def _declared_scaling(self, of: tuple[str, str] | None = None) -> Iterator[Difference]:
        """Yield the additions and the changes."""
        for key in self._scaling_keys(of):
            if key in self.wanted.scaling:
                old, new = self.found.scaling.get(key), self._scaling_request(key)
                step = AUTO_SCALING_PREFIX + key.operation, deepcopy(new)
                yield from _if_different(
                    Setting.SCALING, _scaling_subject(key), _scaling_text(old), _scaling_text(new), step
                )

    def _scaling_request(self, key: ScalingKey) -> Request:
        """Return a declared request, with the limits that a scheduled action has set, and the present name of a policy."""
        request, old = dict(self.wanted.scaling[key]), self.found.scaling.get(key, {})
        if "PolicyName" in old:  # a target cannot have two policies
            request["PolicyName"] = old["PolicyName"]
        for other, action in self.wanted.scaling.items():
            if other.target == key.target and other.operation == PUT_ACTION:
                limits = action.get("ScalableTargetAction", {})
                request |= {name: units for name, units in limits.items() if old.get(name) == units}
        return request

    # -- other settings --

    def _stream(self) -> Iterator[Difference]:
        old, new = self.found.stream_view, self.wanted.stream_view
        is_global = bool(self.found.replica_regions(self.region))
        if old == new or (new is None and is_global):  # DynamoDB gives a global table a stream
            return
        if old is None:
            step = self._update(StreamSpecification={"StreamEnabled": True, "StreamViewType": new})
            yield Difference(Setting.STREAM, "the stream", old, new, step)
        elif is_global:
            yield Difference(Setting.STREAM, "the stream", old, new, None)
        else:
            step = self._update(StreamSpecification={"StreamEnabled": False})
            yield Difference(
                Setting.STREAM,
                "the stream",
                old,
                new,
                step,
                "ends the stream, and consumers may miss its unread records",
            )

    def _time_to_live(self) -> Iterator[Difference]:
        old, new = self.found.expiry, self.wanted.expiry
        if "expiry" not in self.found.unread:
            setting = {"Enabled": old is None, "AttributeName": old or new}
            step = self._step("UpdateTimeToLive", TimeToLiveSpecification=setting)
            yield from _if_different(
                Setting.TTL, "TTL", old and f"the attribute {old}", new and f"the attribute {new}", step
            )

    def _table_class(self) -> Iterator[Difference]:
        new = self.wanted.table_class
        yield from _if_different(
            Setting.TABLE_CLASS, "the table class", self.found.table_class, new, self._update(TableClass=new)
        )

    def _settings_replication(self) -> Iterator[Difference]:
        """Only a declared mode is compared, because most formats have none. A table with replicas cannot change it."""
        old, new = self.found.described.get(MODE, "DISABLED"), self.table.creation.get(MODE)
        if new is not None and not self.found.described.get("Replicas"):
            step = self._update(**{MODE: new})
            yield from _if_different(Setting.SETTINGS_REPLICATION, "settings replication", old, new, step)

    def _encryption(self) -> Iterator[Difference]:
        old, new = (
            (state.described.get("SSEDescription") or {}).get("KMSMasterKeyArn")
            for state in (self.found, self.wanted)
        )
        setting = {"Enabled": False}
        if new is not None:
            setting = dict(self.table.creation["SSESpecification"])
            for replica in self.table.replicas.others:
                if replica.region == self.region and "KMSMasterKeyId" in replica.action:
                    setting["KMSMasterKeyId"] = replica.action["KMSMasterKeyId"]
        yield from _if_different(
            Setting.ENCRYPTION, "the KMS key", old, new, self._update(SSESpecification=setting)
        )

    def _protection(self) -> Iterator[Difference]:
        old, new = (
            bool(each.described.get("DeletionProtectionEnabled")) for each in (self.found, self.wanted)
        )
        step = self._update(DeletionProtectionEnabled=new)
        yield from _if_different(
            Setting.PROTECTION,
            "deletion protection",
            "ENABLED" if old else None,
            "ENABLED" if new else None,
            step,
        )

    def _recovery(self) -> Iterator[Difference]:
        old, new = self.found.recovery_days, self.wanted.recovery_days
        if old == new or "recovery_days" in self.found.unread:
            return
        setting = {"PointInTimeRecoveryEnabled": bool(new)} | ({"RecoveryPeriodInDays": new} if new else {})
        step = self._step("UpdateContinuousBackups", PointInTimeRecoverySpecification=setting)
        loss = "discards history for point-in-time recovery" if (new or 0) < (old or 0) else None
        yield Difference(Setting.RECOVERY, "PITR", _days(old), _days(new), step, loss)

    def _tags(self, resource: str) -> Iterator[Difference]:
        if "tags" in self.found.unread:
            return
        found, wanted = self.found.tags.get(resource, {}), self.wanted.tags.get(resource, {})
        arn = {"ResourceArn": self.found.described.get(resource)}
        setting = Setting.STREAM_TAG if resource == STREAM else Setting.TAG
        for key in sorted(found | wanted, key=lambda key: key in wanted):  # the number of tags is limited
            step: Step = "UntagResource", {**arn, "TagKeys": [key]}
            if key in wanted:
                step = "TagResource", {**arn, "Tags": [{"Key": key, "Value": wanted[key]}]}
            subject = f"the tag {key}{_of_resource(resource)}"
            old, new = _quoted(found.get(key)), _quoted(wanted.get(key))
            if old != new:
                yield Difference(setting, subject, old, new, step, name=key)

    def _policy(self, resource: str) -> Iterator[Difference]:
        if "policies" in self.found.unread:
            return
        old, new = self.found.policies.get(resource), self.wanted.policies.get(resource)
        arn = {"ResourceArn": self.found.described.get(resource)}
        step = ("DeleteResourcePolicy", arn) if new is None else ("PutResourcePolicy", {**arn, "Policy": new})
        setting = Setting.STREAM_POLICY if resource == STREAM else Setting.POLICY
        yield from _if_different(setting, f"the resource policy{_of_resource(resource)}", old, new, step)

    def _insights(self) -> Iterator[Difference]:
        if "insights" in self.found.unread:
            return
        for index in self.found.insights | self.wanted.insights:
            old, new = self.found.insights.get(index), self.wanted.insights.get(index)
            members = {"ContributorInsightsAction": "ENABLE" if new else "DISABLE"}
            members |= {"ContributorInsightsMode": new} if new else {}
            members |= {"IndexName": index} if index else {}
            step = self._step("UpdateContributorInsights", **members)
            if old != new:
                yield Difference(
                    Setting.INSIGHTS, f"Contributor Insights{_of_index(index)}", old, new, step, name=index
                )

    # -- replicas --

    def of_replica_list(self) -> Iterator[Difference]:
        """Yield the replicas that are missing or not declared."""
        declared, present = self.table.replicas, self.found.replica_regions(self.region)
        is_strong = self.found.described.get("MultiRegionConsistency") == "STRONG"
        if is_strong or (declared.strong and declared.others):
            yield from self._strong_replicas(is_strong=is_strong)
            return
        for region in present:
            if region not in declared.regions:
                step = self._update(ReplicaUpdates=[{"Delete": {"RegionName": region}}])
                loss = f"deletes the table in {region} with its items"
                yield Difference(Setting.REPLICA, f"the replica in {region}", "one", None, step, loss)
        for [replica], request in declared.additions():
            if replica.region not in present:
                yield Difference(
                    Setting.REPLICA, f"the replica in {replica.region}", None, "one", self._update(**request)
                )

    def _strong_replicas(self, *, is_strong: bool) -> Iterator[Difference]:
        """The Regions of an MRSC table are added together while it is empty, and are removed together."""
        declared, present = self.table.replicas, self.found.replica_regions(self.region)
        old = _members(present, witnesses_of(self.found), strong=is_strong)
        new = _members(declared.regions, list(declared.witnesses), strong=declared.strong)
        step, loss = None, None
        if old is None and not self.found.described.get("ItemCount"):
            step = self._update(**declared.additions()[0][1])
        elif new is None:
            step = removal_of_strong_replicas(self.found, self.region)
            loss = f"deletes the table in {' and '.join(present)} with its items"
        if old != new:
            yield Difference(Setting.STRONG_REPLICAS, "the replicas", old, new, step, loss)


def witnesses_of(state: TableState) -> list[str]:
    return [each["RegionName"] for each in state.described.get("GlobalTableWitnesses") or ()]


def removal_of_strong_replicas(state: TableState, region: str) -> Step:
    members = {
        "ReplicaUpdates": state.replica_regions(region),
        "GlobalTableWitnessUpdates": witnesses_of(state),
    }
    deletions = {name: [{"Delete": {"RegionName": each}} for each in members[name]] for name in members}
    return "UpdateTable", {"TableName": state.name} | {name: each for name, each in deletions.items() if each}


def _if_different(
    setting: Setting, subject: str, old: str | None, new: str | None, step: Step | None
) -> Iterator[Difference]:
    if old != new:
        yield Difference(setting, subject, old, new, step)


def _attributes(keyed: Request) -> list[str]:
    return [each["AttributeName"] for kind in ("KeySchema", "SearchSchema") for each in keyed.get(kind, ())]


def _units_of(holder: Request, member: str) -> Request:
    given = holder.get(member) or {}
    return {unit: given[unit] if (given.get(unit) or 0) > 0 else None for unit in _UNITS[member][1:]}


# -- texts, which are also what is compared --


def _key(state: TableState, keyed: Request) -> str:
    parts = []
    for role, noun in ("HASH", "partition key"), ("RANGE", "sort key"):
        names = [each["AttributeName"] for each in keyed.get("KeySchema", ()) if each["KeyType"] == role]
        if names:
            parts.append(f"{noun} {' + '.join(f'{name} ({state.types.get(name)})' for name in names)}")
    return ", ".join(parts)


def _index(state: TableState, index: Request | None) -> str | None:
    if index is None:
        return None
    projection = index.get("Projection") or {}
    names = sorted(projection.get("NonKeyAttributes") or ())
    projected = f"projection {projection.get('ProjectionType', 'ALL')}" + (f" {names}" if names else "")
    if "VectorAttribute" not in index:
        return f"{_key(state, index)}, {projected}"
    searched = sorted(
        f", {each['SearchSchemaElementType']} {each['AttributeName']} ({state.types.get(each['AttributeName'])})"
        for each in index.get("SearchSchema", ())
    )
    vector = f"vector {index['VectorAttribute']['AttributeName']} of {index['Dimensions']} dimensions"
    return f"{vector}, {index['DistanceFunction']}{''.join(searched)}, {projected}"


def _members(regions: list[str], witnesses: list[str], *, strong: bool) -> str | None:
    if not regions:
        return None
    witness = "".join(f", with a witness in {each}" for each in witnesses)
    return f"{'MRSC' if strong else 'MREC'} replicas in {' and '.join(sorted(regions))}{witness}"


def _units_text(units: Request) -> str | None:
    named = zip(units.values(), ("read", "write"), strict=True)
    return " and ".join(f"{count:,} {kind} units" for count, kind in named if count) or None


def _scaling_subject(key: ScalingKey) -> str:
    noun, _, _ = _SCALING[key.operation]
    named = f"{noun} {key.action_name}" if key.action_name else noun
    return f"the {named} for {key.capacity.lower()}s{_of_index(key.gsi)}"


def _scaling_text(request: Mapping[str, Any] | None) -> str | None:
    return None if request is None else ", ".join(sorted(_scaling_values(request)))


def _scaling_values(request: Mapping[str, Any]) -> Iterator[str]:
    implied = (
        *TARGET_NAMES,
        "PolicyName",
        "PolicyType",
        "ScheduledActionName",
        "PredefinedMetricSpecification",
    )
    for name, value in request.items():
        if name in implied or value is False:
            continue
        if isinstance(value, dict):
            yield from _scaling_values(value)
        else:
            yield f"{name} {int(value) if isinstance(value, float) and value.is_integer() else value}"


def _days(days: int | None) -> str | None:
    return None if days is None else f"{days} day{'s' * (days != 1)}"


def _quoted(text: str | None) -> str | None:
    return None if text is None else json.dumps(text, ensure_ascii=False)


def _of_index(name: str) -> str:
    return f" of the GSI {name}" if name else ""


def _of_resource(resource: str) -> str:
    return " of the stream" if resource == STREAM else ""
