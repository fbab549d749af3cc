"""Tells a misspelled or misplaced setting of a table from a property that is merely unknown, such as one that AWS has added."""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from difflib import get_close_matches
from typing import Final

import attrs

from trinamo.server.init.source import Source
from trinamo.templates.accounting import Path, holders_in

_SIMILARITY_MIN: Final = 0.85
_CHARACTERS_MAX: Final = 100


class Misdeclared(ValueError):
    """A table would differ from its declaration. No part that contains it may be skipped."""


@attrs.frozen
class Vocabulary:
    """The names of one format."""

    members: Mapping[str, Sequence[str]]
    """The settings in each kind of object, by the name of that object, which is empty for the table."""
    synonyms: Mapping[str, Sequence[str]]
    """What people and other formats call some of these."""
    unmistakable: Mapping[str, str]
    """The settings that can mean nothing else in another place, each with its right place."""
    spell: Callable[[str], str] = str
    """Returns a name as the user writes it."""

    def check(self, unread: Iterable[tuple[Source, Path]]) -> None:
        """Raise `Misdeclared` if one of these members was meant as a setting."""
        for source, path in unread:
            name, own = str(path[-1]), self.members.get(["", *holders_in(path)][-1], ())
            if name in own:  # a reader has left it out on purpose
                continue
            if meant := self._meant(name, own):
                raise Misdeclared(
                    f"{source}: {self.spell(name)} is not a setting here: write {self.spell(meant)}"
                )
            if meant := self._meant(name, self.unmistakable):
                raise Misdeclared(
                    f"{source}: {self.spell(name)} is misplaced: write {self.spell(meant)} directly in "
                    f"{self.spell(self.unmistakable[meant])}"
                )

    def _meant(self, name: str, candidates: Iterable[str]) -> str | None:
        names = {_stem(word): each for each in candidates for word in (*self.synonyms.get(each, ()), each)}
        return next((names[each] for each in get_close_matches(_stem(name), names, 1, _SIMILARITY_MIN)), None)


def _stem(name: str) -> str:
    """Return a name without what many have in common, which would make them all look alike."""
    plain = name[:_CHARACTERS_MAX].lower().replace("_", "").replace("-", "")
    return re.sub(r"spec[a-z]*$|s$", "", plain)


_TTL: Final = "TimeToLiveSpecification"
_INDEXES: Final = ("GlobalSecondaryIndexes", "LocalSecondaryIndexes", "VectorIndexes")
_SHAPE: Final = ("TableName", "KeySchema", "AttributeDefinitions", *_INDEXES, "StreamSpecification", _TTL)
_THROUGHPUTS: Final = ("ProvisionedThroughput", "OnDemandThroughput", "WarmThroughput")
_OF_REPLICA: Final = (
    *("DeletionProtectionEnabled", "PointInTimeRecoverySpecification", "ContributorInsightsSpecification"),
    *("SSESpecification", "TableClass", "ResourcePolicy", "Tags"),
)
_OF_INDEX: Final = ("IndexName", "KeySchema", "Projection")
_PARTITION_KEY: Final = ("PartitionKey", "HashKey", "PrimaryKey")
_SORT_KEY: Final = ("SortKey", "RangeKey")
_SYNONYMS: Final = {
    "TableName": ("Name",),
    "IndexName": ("Name",),
    "Name": ("AttributeName",),
    "Type": ("AttributeType",),
    "KeySchema": (*_PARTITION_KEY, *_SORT_KEY),
    "GlobalSecondaryIndexes": ("GSI", "GlobalIndexes", "SecondaryIndexes", "Indexes"),
    "LocalSecondaryIndexes": ("LSI", "LocalIndexes"),
    "StreamSpecification": ("StreamEnabled", "StreamViewType", "DynamoStream"),
    "StreamViewType": ("ViewType", "StreamType", "StreamView"),
    _TTL: ("TTL", "TTLAttribute", "TimeToLiveAttribute", "TimeToLiveDescription"),
    "AttributeName": ("Attribute", "Name"),
    "DeletionProtectionEnabled": ("DeletionProtection",),
    "PointInTimeRecoveryEnabled": ("Enabled",),
}
_MEMBERS: Final = {
    "": (*_SHAPE, *_THROUGHPUTS, *_OF_REPLICA, "BillingMode", "Replicas", "Properties"),
    "KeySchema": ("AttributeName", "KeyType"),
    "AttributeDefinitions": ("AttributeName", "AttributeType"),
    "GlobalSecondaryIndexes": (*_OF_INDEX, *_THROUGHPUTS),
    "LocalSecondaryIndexes": _OF_INDEX,
    "Projection": ("ProjectionType", "NonKeyAttributes"),
    "StreamSpecification": ("StreamViewType", "StreamEnabled"),
    _TTL: ("AttributeName", "Enabled"),
    "PointInTimeRecoverySpecification": ("PointInTimeRecoveryEnabled", "RecoveryPeriodInDays"),
    "Replicas": ("Region", "GlobalSecondaryIndexes", "ReplicaStreamSpecification", *_OF_REPLICA),
}
_PLACES: Final = dict.fromkeys(_SHAPE, "the table's properties") | {"NonKeyAttributes": "Projection"}

OF_API: Final = Vocabulary(
    _MEMBERS | dict.fromkeys(("Table", "TableDescription"), _MEMBERS[""]), _SYNONYMS, _PLACES
)
OF_CLOUDFORMATION: Final = Vocabulary(
    _MEMBERS | {"SSESpecification": ("SSEEnabled",)}, _SYNONYMS | {"SSEEnabled": ("Enabled",)}, _PLACES
)
OF_SIMPLE_TABLE: Final = Vocabulary(
    {
        **OF_CLOUDFORMATION.members,
        "": (*(each for each in _MEMBERS[""] if each != "KeySchema"), "PrimaryKey"),
        "PrimaryKey": ("Name", "Type"),
    },
    {**OF_CLOUDFORMATION.synonyms, "PrimaryKey": _PARTITION_KEY},
    _PLACES,
)
OF_WORKBENCH: Final = Vocabulary(
    {
        "": ("TableName", "KeyAttributes", "GlobalSecondaryIndexes", "TableData", "TableFacets"),
        "GlobalSecondaryIndexes": ("IndexName", "KeyAttributes", "Projection"),
        "KeyAttributes": ("PartitionKey", "SortKey"),
        "SortKey": ("AttributeName",),
    },
    _SYNONYMS | {"PartitionKey": _PARTITION_KEY, "SortKey": _SORT_KEY},
    {"SortKey": "KeyAttributes"},
)

_KEYS: Final = ("hash_key", "range_key", "key_schema")
_PROJECTION: Final = ("projection_type", "non_key_attributes")
_BLOCKS: Final = ("global_secondary_index", "local_secondary_index", "ttl")
_ARGUMENTS: Final = {
    "": (
        *("name", *_KEYS, *_BLOCKS, "attribute", "stream_enabled", "stream_view_type", "billing_mode"),
        *("read_capacity", "write_capacity", "on_demand_throughput", "warm_throughput", "replica", "tags"),
        *("table_class", "deletion_protection_enabled", "point_in_time_recovery", "server_side_encryption"),
    ),
    "global_secondary_index": ("name", *_KEYS, *_PROJECTION),
    "local_secondary_index": ("name", *_KEYS, *_PROJECTION),
    "key_schema": ("attribute_name", "key_type"),
    "projection": _PROJECTION,
    "ttl": ("attribute_name", "enabled"),
    "point_in_time_recovery": ("enabled",),
    "server_side_encryption": ("enabled",),
}
_TERRAFORM_SYNONYMS: Final = {
    "name": ("table_name", "index_name"),
    "hash_key": _PARTITION_KEY,
    "range_key": _SORT_KEY,
    "global_secondary_index": _SYNONYMS["GlobalSecondaryIndexes"],
    "local_secondary_index": _SYNONYMS["LocalSecondaryIndexes"],
    "stream_enabled": ("stream", "enable_streams"),
    "ttl": ("time_to_live", "tll", "tttl", "ttl_enabled", "ttl_attribute", "ttl_attribute_name"),
    "attribute_name": ("attribute", "name"),
    "deletion_protection_enabled": ("deletion_protection",),
}
_IN_TABLE: Final = dict.fromkeys((*_BLOCKS, "stream_enabled"), "the table's block")
OF_TERRAFORM: Final = Vocabulary(_ARGUMENTS, _TERRAFORM_SYNONYMS, _IN_TABLE)
OF_TERRAFORM_INDEX: Final = Vocabulary(
    _ARGUMENTS | {"": ("table_name", "index_name", "key_schema", "projection")},
    {"index_name": ("name",), "key_schema": (*_PARTITION_KEY, *_SORT_KEY)},
    {"non_key_attributes": "projection"},
)
_INPUTS: Final = {
    "global_secondary_indexes": ("gsi", "global_indexes"),
    "local_secondary_indexes": ("lsi", "local_indexes"),
    "ttl_enabled": ("time_to_live",),
    "ttl_attribute_name": ("ttl_attribute",),
}
OF_TERRAFORM_MODULE: Final = Vocabulary(
    _ARGUMENTS | {"": (*(each for each in _ARGUMENTS[""] if each not in _BLOCKS), *_INPUTS)},
    _TERRAFORM_SYNONYMS | _INPUTS,
    {},
)
"""The registry's module for tables."""
