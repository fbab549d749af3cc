"""Initial tables as values: the requests that create each table, with its items and its replicas."""

import sys
from collections.abc import Collection, Iterable, Sequence
from contextlib import suppress
from typing import Any, Final

import attrs

from trinamo.access.aliases import Alias
from trinamo.base.text import printable
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.no_echo import without_no_echo
from trinamo.server.init.origins import Origin
from trinamo.server.init.source import Source
from trinamo.server.init.unknown import Unknown

Request = dict[str, Any]

LATEST_STREAM: Final = "LatestStreamArn"
"""In an operation that follows CreateTable, the ResourceArn that stands for the table's stream."""
TABLE_ARN: Final = "TableArn"
"""The ResourceArn that stands for a replica: its account is that of the server."""


@attrs.frozen
class InitialReplica:
    """`action` is the `Create` of ReplicaUpdates. The `updates` are sent to the replica's own Region."""

    region: str
    action: Request
    updates: Sequence[tuple[str, Request]]


@attrs.frozen
class InitialReplicas:
    """The other Regions of a table. A strongly consistent one gets all of them with one request, while it is empty."""

    others: Sequence[InitialReplica] = ()
    strong: bool = False
    witnesses: Sequence[str] = ()

    @property
    def regions(self) -> list[str]:
        return [each.region for each in self.others]

    def additions(self) -> list[tuple[Sequence[InitialReplica], Request]]:
        """Return the replicas that each UpdateTable adds, and its members."""
        if not self.strong:
            return [([each], {"ReplicaUpdates": [{"Create": each.action}]}) for each in self.others]
        request: Request = {
            "MultiRegionConsistency": "STRONG",
            "ReplicaUpdates": [{"Create": each.action} for each in self.others],
        }
        if self.witnesses:
            request["GlobalTableWitnessUpdates"] = [
                {"Create": {"RegionName": each}} for each in self.witnesses
            ]
        return [(self.others, request)] if self.others else []


@attrs.frozen
class StackResource:
    """The facts about a table's resource that decide which updates CloudFormation accepts."""

    is_named: bool
    is_global_table: bool


@attrs.frozen
class InitialTable:
    """A table to create, its initial items, the operations that follow, and the place of its declaration."""

    source: Source
    name: str
    region: str | None
    creation: Request
    updates: Sequence[tuple[str, Request]]
    items: Sequence[Request] = ()
    adds_items: bool = attrs.field(default=False, kw_only=True)
    """Whether the items are a test's own seeds, which an existing table also gets."""
    seed_files: tuple[str, ...] = attrs.field(default=(), kw_only=True, eq=False)
    """The files from which templates have taken its items."""
    no_echo: frozenset[str] = attrs.field(default=frozenset(), kw_only=True, eq=False, repr=False)
    """The values to hide while it is loaded, perhaps by another process."""
    unknown: frozenset[Unknown] = attrs.field(default=frozenset(), kw_only=True, eq=False)
    stack_resource: StackResource | None = attrs.field(default=None, kw_only=True, eq=False)
    """None unless CloudFormation deploys the table."""
    replicas: InitialReplicas = InitialReplicas()
    account: str | None = None
    """The account that its stack names. It gets a separate table."""
    origin: Origin | None = None
    """Only known if the table is read for a data directory."""
    is_copy: bool = False
    """Whether it is declared in another Region, and is only here for clients that name none."""
    alias: Alias | None = None
    """Of a copy: the alias that a server uses in its place. None if no table of the project can stand for it."""

    def home_region(self, default: str) -> str:
        """Return the Region in which it is created. The `default` does not apply if a replica or witness is there."""
        is_taken = default in (*self.replicas.regions, *self.replicas.witnesses)
        return self.region or (DEFAULT_REGION if is_taken else default)

    @property
    def is_in_default_region(self) -> bool:
        """Whether clients that name no Region find it, or a replica of it."""
        return self.region is None or DEFAULT_REGION in self.replicas.regions


def tree_of_table(table: InitialTable) -> dict[str, Any]:
    """Return a table as JSON, for `table_of_tree`."""
    return {
        "name": table.name,
        "region": table.region,
        "creation": table.creation,
        "updates": list(table.updates),
        "items": list(table.items),
        "replicas": attrs.asdict(table.replicas),
    }


def table_of_tree(tree: dict[str, Any]) -> InitialTable:
    others = [InitialReplica(**each) for each in tree["replicas"]["others"]]
    replicas = InitialReplicas(**tree["replicas"] | {"others": others})
    fields: dict[str, Any] = tree | {"replicas": replicas}
    return InitialTable(Source("--init of the server"), **fields)


def no_echo_of(tables: Iterable[InitialTable]) -> set[str]:
    return {value for table in tables for value in table.no_echo}


def tell(lines: Iterable[str], no_echo: Collection[str]) -> None:
    """Write lines about initial tables to stderr, which may be closed. The values in `no_echo` are hidden."""
    with suppress(OSError):
        sys.stderr.writelines(f"trinamo: {printable(without_no_echo(line, no_echo))}\n" for line in lines)
