"""Finds the differences between a table of the tests and the deployed table that matter to one valid request.

For example, the tests' table has an index that the template lacks. Only a request that uses this index gets a mismatch.
A name that the template leaves unresolved (`has_unknown`) may be any name, so it never counts as a difference.
"""

from collections.abc import Iterable, Iterator

import attrs

from trinamo.access.accesses import Access, Action
from trinamo.access.schemas import IndexSchema, TableSchema
from trinamo.access.statements import attributes_of
from trinamo.access.writes import named_attributes, updated_attributes
from trinamo.bugs.chaos.deployment.matching import LocalTable, index_name
from trinamo.bugs.chaos.deployment.model import DeployedTable, Deployment, Mismatch
from trinamo.bugs.findings.bugs import ENABLE_TTL
from trinamo.permissions.unknown_names import has_unknown


@attrs.frozen
class TablePair:
    """A local table and the deployed `table` that it stands for. `schema` is that of the deployed table."""

    deployment: Deployment
    local: LocalTable
    table: DeployedTable
    schema: TableSchema

    def differences(self, part: Access) -> Iterator[Mismatch]:
        """Yield the mismatches for one part of a request: of its key or index, of its types, and of its TTL."""
        if part.index is None:
            yield from self._of_key(
                part, self.schema.key, self.local.schema.key if self.local.schema else None
            )
        else:
            yield from self._of_index(part, part.index)
        yield from self._of_types(part)
        yield from self._of_expiry(part)

    def narrower_projection(self, name: str) -> frozenset[str] | None:
        """Return the attributes of a deployed index, if that of the tests has more."""
        index = self.schema.indexes.get(index_name(self.deployment, self.table, self.local, name) or "")
        deployed = _projected(self.schema, index) if index else None
        # None stands for all attributes. If the tests' index is unknown, as with a mock, it may have more.
        if deployed is None or self.local.schema is None or name not in self.local.schema.indexes:
            return deployed
        in_tests = _projected(self.local.schema, self.local.schema.indexes[name])
        return deployed if in_tests is None or in_tests - deployed else None

    def _mismatch(self, text: str, fix: str, *, is_certain: bool) -> Mismatch:
        return Mismatch(
            f"the deployed table {self.table.label} {text}",
            fix,
            self.table.place,
            is_certain and self.table.is_certain,
        )

    def _of_index(self, part: Access, name: str) -> Iterator[Mismatch]:
        deployed_name = index_name(self.deployment, self.table, self.local, name)
        if deployed_name is None:
            return
        local_index = self.local.schema.indexes.get(name) if self.local.schema else None
        index = self.schema.indexes.get(deployed_name)
        if index is None:
            # If a deployed index has the same key, the two may differ only in name, so the mismatch is not certain.
            alike = [
                each.name
                for each in self.schema.indexes.values()
                if local_index and each.key == local_index.key
            ]
            fix = (
                f"Use the index {alike[0]}, which has the same key."
                if alike
                else "Add the index to the template."
            )
            yield self._mismatch(f"has no index {name}", fix, is_certain=not alike)
            return
        yield from self._of_key(part, index.key, local_index.key if local_index else None)
        if not index.is_global:  # an LSI fetches other attributes from its table
            return
        if part.members.get("ConsistentRead"):
            yield self._mismatch(
                f"has {name} as a GSI, which rejects ConsistentRead",
                "Remove ConsistentRead.",
                is_certain=True,
            )
        if projected := self.narrower_projection(name):
            missing = named_attributes(part, "ProjectionExpression", "FilterExpression") - projected
            if missing or part.members.get("Select") == "ALL_ATTRIBUTES":
                text = (
                    f"does not project {_listed(sorted(missing)) or 'all attributes'} into the index {name}"
                )
                yield self._mismatch(
                    text, "Widen the projection, or read the items from the table.", is_certain=True
                )

    def _of_key(self, part: Access, key: tuple[str, ...], own: tuple[str, ...] | None) -> Iterator[Mismatch]:
        """Compare the deployed `key` of a table or index with `own`, its key in the tests. A mocked table has None.

        A request that the deployed table would reject is certainly wrong. One that only has another effect may be intended.
        """
        only_deployed = set(key) - set(own or ())
        # A key attribute that is unresolved, or that a function gets from an environment variable, may have another
        # name in tests.
        if key == own or any(
            has_unknown(each) or self.deployment.is_configurable(each) for each in only_deployed
        ):
            return
        # A Query must name the partition key, and only key attributes. A Scan names none, so `used` is empty and it gets
        # no mismatch. Other requests must have exactly the key, or at least the key if they may have more attributes.
        # A statement does not say which attributes are its key, so the deployed table may split its WHERE in another way.
        is_statement = part.as_sent.statement is not None
        if part.action is Action.SELECT:
            used = set() if is_statement else named_attributes(part, "KeyConditionExpression")
            is_rejected = key[0] not in used or not used <= set(key)
        else:
            used = set(attributes_of(part.as_sent))
            may_have_more = part.action is Action.PUT or is_statement
            is_rejected = not set(key) <= used if may_have_more else used != set(key)
        text = f"has the key ({_listed(key)})" + (f" in the index {part.index}" if part.index else "")
        fix = "Use the same key in the template, the tests and the code."
        if used and is_rejected:
            yield self._mismatch(f"{text}, so it rejects this request", fix, is_certain=True)
        elif used and own:
            effect = "replaces other items" if part.writes else "returns other items, or another order"
            yield self._mismatch(
                f"{text}, and not ({_listed(own)}), so this request {effect}", fix, is_certain=False
            )

    def _of_types(self, part: Access) -> Iterator[Mismatch]:
        """The type of a value may come from the test, so this is never certain."""
        for name, value in attributes_of(part).items():
            wanted = self.schema.types.get(name)
            if wanted in ("S", "N", "B") and wanted not in value:
                text = f"has {name} as a key attribute of type {wanted}, but this request sends type {_listed(value)}"
                yield self._mismatch(
                    text, "Use the same type in the template and the code.", is_certain=False
                )

    def _of_expiry(self, part: Access) -> Iterator[Mismatch]:
        """A project may keep its items on purpose, so this is never certain."""
        # The TTL attribute that the code means is that of the tests, or one that the template names without enabling it.
        name, deployed = self.local.expiry or self.table.disabled_expiry, self.table.expiry
        if name is None or name == deployed or has_unknown(deployed):
            return
        written = _written(part)
        if name in written and deployed not in written:
            text = f"does not have TTL enabled for {name}, so the items of this request never expire"
            fix = f"{ENABLE_TTL}{name} on the table {self.table.label} in the template."
            yield self._mismatch(text, fix, is_certain=False)


def _projected(schema: TableSchema, index: IndexSchema) -> frozenset[str] | None:
    """Return the attributes of an index. Return None if it has all attributes, or if some names are unresolved."""
    names = [*schema.key, *index.key, *index.included]
    return (
        frozenset(names) if index.projection in ("KEYS_ONLY", "INCLUDE") and not has_unknown(names) else None
    )


def _written(part: Access) -> set[str]:
    return set(attributes_of(part)) if part.action is Action.PUT else updated_attributes(part, "SET")


def _listed(names: Iterable[str]) -> str:
    return ", ".join(names)
