"""Describes the types that this version stores, position by position.

PYTHONPATH=tests python -m migration.stored_types    records them for a new format
"""

import enum
import json
import types
import typing
from pathlib import Path
from typing import Any, Final

import attrs

from trinamo.cluster.job_ledger import JobList
from trinamo.cluster.records import Counters, TableRecord, Topology
from trinamo.cluster.transaction_ledger import TransactionRecord
from trinamo.lsm.layout import FORMAT, AppliedState, Kind, ReplicaRecord
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.partition.evaluation.registry import COMMANDS, IN_MEMORY_ONLY
from trinamo.partition.messages.shards import ShardRecord
from trinamo.partition.state.feed import Change
from trinamo.partition.state.local_indexes import PartitionSchema
from trinamo.partition.state.locks import Lock
from trinamo.partition.state.settings import Settings
from trinamo.raft import EntryKind, Membership

RECORDED: Final = Path(__file__).with_name("fixtures") / f"format{FORMAT}.json"
RECORDS: Final = (
    ReplicaRecord, Membership, Counters, Topology, TableRecord, TransactionRecord, JobList, PartitionSchema, Settings,
    ShardRecord, ScalableTarget,
)  # fmt: skip
"""The messages that are stored with their names. Those in their fields are found."""
OTHERS: Final = {
    "applied state": AppliedState,
    "change": Change,
    "lock": Lock,
    "row kind": Kind,
    "entry kind": EntryKind,
}

Description = dict[str, list[str]]
"""For each stored type, its fields or members as `name: type or value`."""


def describe() -> Description:
    found: Description = {}
    named: dict[str, Any] = {
        f"command {number}": command for number, command in COMMANDS.items() if command not in IN_MEMORY_ONLY
    }
    for name, stored in {**named, **OTHERS, **{record.WIRE: record for record in RECORDS}}.items():
        _add(name, stored, found)
    return found


def _add(name: str, stored: Any, found: Description) -> None:
    if issubclass(stored, enum.Enum):
        found[name] = [
            f"{member.name}: {member.value}" for member in sorted(stored, key=lambda each: each.value)
        ]
    else:
        hints = typing.get_type_hints(stored)
        fields = [field.name for field in attrs.fields(stored)] if attrs.has(stored) else stored._fields
        found[name] = [f"{field}: {_type(hints[field], found)}" for field in fields]


def _type(hint: Any, found: Description) -> str:
    while isinstance(hint, typing.NewType):
        hint = hint.__supertype__
    if arguments := typing.get_args(hint):
        parts = ["..." if each is Ellipsis else _type(each, found) for each in arguments]
        is_union = typing.get_origin(hint) in (typing.Union, types.UnionType)
        return " | ".join(parts) if is_union else f"[{', '.join(parts)}]"
    if issubclass(hint, enum.Enum):
        return " | ".join(sorted(repr(member.value) for member in hint))
    if attrs.has(hint):
        name: str = getattr(hint, "WIRE", hint.__name__)
        _add(name, hint, found)
        return name
    return "None" if hint is type(None) else str(hint.__name__)


def differences(recorded: Description, present: Description) -> list[str]:
    """Return what has changed in the bytes. A new name of a field changes nothing, but a new position does."""
    return [
        f"{name} was {recorded.get(name)}, and is {present.get(name)}"
        for name in recorded | present
        if name not in recorded or name not in present or not _same(recorded[name], present[name])
    ]


def _same(recorded: list[str], present: list[str]) -> bool:
    old, new = ([line.split(": ") for line in each] for each in (recorded, present))
    old_names = [name for name, _ in old]
    moved = any(name in old_names and old_names.index(name) != at for at, (name, _) in enumerate(new))
    return not moved and [kind for _, kind in old] == [kind for _, kind in new]


if __name__ == "__main__":
    with RECORDED.open("x") as file:  # that of an existing format is never written again
        file.write(json.dumps(describe(), indent=1) + "\n")
