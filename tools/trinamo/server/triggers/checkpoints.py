"""Checkpoints: the position of each trigger in each shard. They are in memory, and also in a table if the cluster has a
data directory.

    trinamo-triggers     trigger (S, partition key) | shard (S, sort key) | at (S): a sequence number, or "finished"

Finished streams also have an item, under their ARN. A trigger that has skipped to LATEST has a finished item "start TABLE".
All sequence numbers have the same length, and "finished" sorts after them, so a checkpoint always increases as a string.
The item "group NAME" | "names" has the `record` of a group of triggers, as JSON (`stored_names`).
The table also has the triggers' discarded records (`discards`), and their `declarations`.
"""

import itertools
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.base.log import Logger
from trinamo.model.requests.errors import ApiError
from trinamo.server.triggers.declarations import DECLARED, Declaration, Source
from trinamo.server.triggers.stored_names import GroupRecord, assign, earliest, fingerprint_of
from trinamo.triggers import EventSourceMapping, StartingPosition

CHECKPOINT_TABLE: Final = "trinamo-triggers"
FINISHED: Final = "finished"

Ask = Callable[[str, dict[str, Any]], Awaitable[dict[str, Any]]]

_log = Logger("trinamo.node")


@attrs.define(eq=False)
class _Group:
    name: str
    unnumbered: str
    source: Source | None
    triggers: dict[str, EventSourceMapping] = attrs.Factory(dict)
    stored_names: Mapping[str, str] = attrs.Factory(dict)
    record: GroupRecord | None = None
    """None until the stored names are chosen."""
    is_saved: bool = False
    lock: trio.Lock = attrs.Factory(trio.Lock)

    def assign(self, earlier: GroupRecord | None) -> tuple[dict[str, str], GroupRecord]:
        fingerprints = {name: fingerprint_of(mapping) for name, mapping in self.triggers.items()}
        return assign(self.name, fingerprints, earlier)

    def declarations(self) -> Iterator[Declaration]:
        """Yield those of the triggers that run. Only valid once the stored names are chosen."""
        for name, mapping in self.triggers.items():
            if mapping.enabled and self.source is not None:
                filters = [each.text for each in mapping.filters]
                is_latest = mapping.starting_position is StartingPosition.LATEST
                yield Declaration(name, self.stored_names[name], self.source, filters, is_latest)


class Checkpoints:
    """The checkpoints of all triggers. With `ask`, which performs operations of the API, they are also stored in a table."""

    def __init__(self, ask: Ask | None = None) -> None:
        self._ask = ask
        self._checkpoints: dict[tuple[str, str], str] = {}
        self._unsaved: set[tuple[str, str]] = set()
        self._loaded: set[str] = set()
        self._groups: dict[str, _Group] = {}  # by the name of a trigger
        self._to_hide: dict[str, str] = {}
        self._hiding = trio.Lock()

    def __repr__(self) -> str:
        return f"<Checkpoints {len(self._checkpoints)}{'' if self._ask is None else ' stored'}>"

    @property
    def is_stored(self) -> bool:
        return self._ask is not None

    def declare(
        self,
        trigger: str,
        mapping: EventSourceMapping,
        group: str,
        unnumbered: str,
        source: Source | None = None,
    ) -> None:
        """Let a trigger find its stored checkpoints by its settings, whichever name it has now."""
        found = next((each for each in self._groups.values() if each.name == group), None)
        self._groups[trigger] = found or _Group(group, unnumbered, source)
        self._groups[trigger].triggers[trigger] = mapping

    def name_in_table(self, trigger: str) -> str:
        """Return a trigger's stored name, or its own until that is chosen."""
        group = self._groups.get(trigger)
        return trigger if group is None else group.stored_names.get(trigger, trigger)

    def hide(self, url: str, name: str) -> None:
        """Replace a URL in the stored names before their next use. Up to 0.18.0 they had its query, for every client to read."""
        if self._ask is not None:
            self._to_hide[url] = name

    def clear(self) -> None:
        """Remove all checkpoints, because all tables were removed."""
        self._checkpoints.clear()
        self._unsaved.clear()
        self._loaded.clear()
        self._lose_groups()

    def _lose_groups(self) -> None:
        for group in self._groups.values():
            group.is_saved = False

    def forget(self, trigger: str, shards: Iterable[str]) -> None:
        """Remove some checkpoints of a trigger. Stored ones stay, so the trigger must find them outdated after each start."""
        for shard in shards:
            self._checkpoints.pop((trigger, shard), None)

    def forget_all(self, trigger: str) -> None:
        self.forget(trigger, [shard for name, shard in self._checkpoints if name == trigger])

    async def read(self, trigger: str, shard: str) -> str | None:
        """Return the last sequence number that a trigger has finished in a shard, `FINISHED`, or None if it has not begun."""
        if self._ask is not None and trigger not in self._loaded:
            await self._load(self._ask, trigger)
        return self.known(trigger, shard)

    def known(self, trigger: str, shard: str) -> str | None:
        """Return what `read` does, without a request. It is None before the trigger's first `read`."""
        return self._checkpoints.get((trigger, shard))

    def unfinished(self, trigger: str) -> list[str]:
        """Return the shards that a trigger has begun and not finished. Only valid after a `read`."""
        return [
            shard for (name, shard), at in self._checkpoints.items() if name == trigger and at != FINISHED
        ]

    async def write(self, trigger: str, shard: str, at: str) -> None:
        """Set a checkpoint. If it cannot be stored, records may be delivered again after a restart."""
        key = trigger, shard
        if self._checkpoints.get(key) == at and key not in self._unsaved:
            return
        self._checkpoints[key] = at
        if await self._save(trigger, shard, at):
            self._unsaved.discard(key)
        else:
            self._unsaved.add(key)

    def is_saved(self, trigger: str, shard: str) -> bool:
        """Whether the last `write` of a checkpoint has succeeded."""
        return (trigger, shard) not in self._unsaved

    async def finish(self, trigger: str, shard: str, pause: Callable[[], Awaitable[None]]) -> None:
        """Mark a shard as finished. Returns when this is stored. Only then may the children of the shard be read.

        Otherwise, after a crash, the last records of the parent could be delivered after records of the children.
        """
        await trio.lowlevel.checkpoint_if_cancelled()  # a reset may have just called `clear`
        while not await self._save(trigger, shard, FINISHED):
            await pause()
        self._checkpoints[trigger, shard] = FINISHED
        self._unsaved.discard((trigger, shard))

    async def read_discarded(self, trigger: str) -> dict[str, str]:
        """Return the parts of a trigger's discarded records, in the order of their keys. Raises `ApiError`."""
        assert self._ask is not None
        name = await self._stored_name(self._ask, trigger)
        return await self._query(self._ask, f"discarded {name}", "json")

    async def write_discarded(self, trigger: str, key: str, part: str | None) -> None:
        """Store a part of a discarded record, or delete it. Raises `ApiError`."""
        assert self._ask is not None
        name = await self._stored_name(self._ask, trigger)
        item = {"trigger": {"S": f"discarded {name}"}, "shard": {"S": key}}
        if part is None:
            await self._write(self._ask, "DeleteItem", {"Key": item})
        else:
            await self._write(self._ask, "PutItem", {"Item": item | {"json": {"S": part}}})

    async def read_declarations(self) -> list[Declaration]:
        """Return those of this start and of earlier ones. It writes nothing. Raises `ApiError`."""
        assert self._ask is not None
        found = await self._query(self._ask, DECLARED, "json", creates_table=False)
        return [Declaration.from_json(each) for each in found.values()]

    async def delete_declaration(self, declaration: Declaration) -> None:
        """The trigger's checkpoints stay. Raises `ApiError`."""
        assert self._ask is not None
        await self._write(self._ask, "DeleteItem", {"Key": declaration.key()})

    async def _save(self, trigger: str, shard: str, at: str) -> bool:
        if self._ask is None:
            return True
        request = {
            # A write without an answer may be applied late. It must not move the checkpoint back.
            "ConditionExpression": "attribute_not_exists(#at) OR #at <= :at",
            "ExpressionAttributeNames": {"#at": "at"},
            "ExpressionAttributeValues": {":at": {"S": at}},
        }
        try:
            name = await self._stored_name(self._ask, trigger)
            item = {"trigger": {"S": name}, "shard": {"S": shard}, "at": {"S": at}}
            await self._write(self._ask, "PutItem", request | {"Item": item})
            await self._stored_name(self._ask, trigger)  # the put may have created the table again
        except ApiError as error:
            if error.code != "ConditionalCheckFailedException":  # otherwise the stored checkpoint is later
                _log.info("checkpoint not stored", trigger=trigger, shard=shard, reason=str(error))
                return False
        return True

    async def _stored_name(self, ask: Ask, trigger: str) -> str:
        """Return the name under which a trigger stores checkpoints, once the record of its group is stored."""
        if self._to_hide:
            async with self._hiding:
                for url, name in list(self._to_hide.items()):
                    await _rename_items(ask, url, name)
                    del self._to_hide[url]
        if (group := self._groups.get(trigger)) is None:
            return trigger
        if not group.is_saved:
            async with group.lock:
                if not group.is_saved:
                    await self._save_group(ask, group)
        return group.stored_names[trigger]

    async def _save_group(self, ask: Ask, group: _Group) -> None:
        key = {"trigger": {"S": f"group {group.name}"}, "shard": {"S": "names"}}
        if group.record is None:
            try:
                found = await ask(
                    "GetItem", {"TableName": CHECKPOINT_TABLE, "Key": key, "ConsistentRead": True}
                )
            except ApiError as error:
                if error.code != "ResourceNotFoundException":
                    raise
                found = {}
            if "Item" in found:
                group.stored_names, group.record = group.assign(orjson.loads(found["Item"]["record"]["S"]))
            else:
                group.stored_names, group.record = await self._adopt_numbered(ask, group)
        for declaration in group.declarations():
            item = declaration.key() | {"json": {"S": declaration.as_json()}}
            await self._write(ask, "PutItem", {"Item": item})
        item = key | {"record": {"S": orjson.dumps(group.record).decode()}}
        await self._write(ask, "PutItem", {"Item": item})
        group.is_saved = True

    async def _adopt_numbered(self, ask: Ask, group: _Group) -> tuple[dict[str, str], GroupRecord]:
        """Return the stored names and the first record of a group. The old checkpoints stay, so this may be repeated."""
        own = {name: await self._query(ask, name) for name in group.triggers}
        found = [each for name, each in own.items() if each or group.triggers[name].enabled]
        has_changed = not all(found)  # a trigger was added, or has never got past its first record
        for number in itertools.count(2):  # the triggers that were removed had the last numbers
            if (name := f"{group.unnumbered}-{number}") in self._groups:
                continue
            if not (of_removed := await self._query(ask, name)):
                break
            found.append(of_removed)
            has_changed = True
        if all(each == found[0] for each in found):
            return group.assign(None)
        if not has_changed:  # idle triggers differ too, and would all get their last records again
            _log.warning(
                "triggers take the positions of an earlier release in the order of their flags",
                triggers=", ".join(group.triggers),
                fix=f"if you have just reordered them, records may be skipped: delete the table {CHECKPOINT_TABLE}, "
                "and restart with TRIM_HORIZON",
            )
            return group.assign(None)
        stored_names, record = group.assign({"count": 0, "triggers": []})
        for name, mapping in group.triggers.items():
            is_latest = mapping.starting_position is StartingPosition.LATEST
            for shard, at in earliest(found, starts_at_latest=is_latest).items():
                item = {"trigger": {"S": stored_names[name]}, "shard": {"S": shard}, "at": {"S": at}}
                await self._write(ask, "PutItem", {"Item": item})
        _log.warning(
            "triggers may get records again, because an earlier release did not store which position is whose",
            triggers=", ".join(group.triggers),
        )
        return stored_names, record

    async def _write(self, ask: Ask, operation: str, request: dict[str, Any]) -> None:
        """Write an item. A reset, a restore or a user may have removed the table, which is then created again."""
        request = request | {"TableName": CHECKPOINT_TABLE}
        try:
            await ask(operation, request)
        except ApiError as error:
            if error.code != "ResourceNotFoundException":
                raise
            await self._create_table(ask)
            await ask(operation, request)

    async def _load(self, ask: Ask, trigger: str) -> None:
        for shard, at in (await self._query(ask, await self._stored_name(ask, trigger))).items():
            self._checkpoints[trigger, shard] = at
        self._loaded.add(trigger)

    async def _query(
        self, ask: Ask, stored_name: str, attribute: str = "at", *, creates_table: bool = True
    ) -> dict[str, str]:
        """Return an attribute of the items under a name, by sort key."""
        found: dict[str, str] = {}
        request: dict[str, Any] = {
            "TableName": CHECKPOINT_TABLE,
            "ConsistentRead": True,
            "KeyConditionExpression": "#t = :t",
            "ExpressionAttributeNames": {"#t": "trigger"},
            "ExpressionAttributeValues": {":t": {"S": stored_name}},
        }
        while True:
            try:
                answer = await ask("Query", request)
            except ApiError as error:
                if error.code != "ResourceNotFoundException":
                    raise
                if not creates_table:
                    return {}
                await self._create_table(ask)
                continue
            found |= {item["shard"]["S"]: item[attribute]["S"] for item in answer["Items"]}
            if "LastEvaluatedKey" not in answer:
                return found
            request["ExclusiveStartKey"] = answer["LastEvaluatedKey"]

    async def _create_table(self, ask: Ask) -> None:
        self._lose_groups()
        names = ("trigger", "shard")
        request = {
            "TableName": CHECKPOINT_TABLE,
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in names],
            "KeySchema": [
                {"AttributeName": name, "KeyType": kind}
                for name, kind in zip(names, ("HASH", "RANGE"), strict=True)
            ],
            "BillingMode": "PAY_PER_REQUEST",
        }
        try:
            await ask("CreateTable", request)
        except ApiError as error:
            if error.code != "ResourceInUseException":
                raise


async def _rename_items(ask: Ask, url: str, name: str) -> None:
    """Move the items whose stored name has a URL. It may be repeated after a crash."""
    whole_url = re.compile(re.escape(url) + r'(?![^- "])')  # a number, a Region or an account may follow
    table, start = {"TableName": CHECKPOINT_TABLE}, dict[str, Any]()
    while True:
        try:
            page = await ask("Scan", {**table, **start, "ConsistentRead": True})
        except ApiError as error:
            if error.code != "ResourceNotFoundException":
                raise
            return
        for item in page["Items"]:
            if whole_url.search(item["trigger"]["S"]):
                moved = {key: {"S": whole_url.sub(lambda _: name, value["S"])} for key, value in item.items()}
                await ask("PutItem", {**table, "Item": moved})
                await ask("DeleteItem", {**table, "Key": {key: item[key] for key in ("trigger", "shard")}})
        if "LastEvaluatedKey" not in page:
            return
        start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
