"""`awscc_dynamodb_table`, whose arguments are the properties of `AWS::DynamoDB::Table` in snake case."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

import attrs
import orjson

from trinamo.server.init.source import Source
from trinamo.templates.cloudformation import Node, Template, table_request
from trinamo.templates.cloudformation.spelling import argument_name, property_name
from trinamo.templates.cloudformation.template import TABLE
from trinamo.templates.misspellings import OF_CLOUDFORMATION
from trinamo.templates.reading import Reading
from trinamo.templates.terraform.resources import OF_EVERY_RESOURCE, Arguments
from trinamo.templates.terraform.values import known, text

CC_TABLE: Final = "awscc_dynamodb_table"

_VOCABULARY: Final = attrs.evolve(OF_CLOUDFORMATION, spell=argument_name)
_IRRELEVANT: Final = tuple(
    map(property_name, (*OF_EVERY_RESOURCE, "stream_arn", "table_name", "sse_type", "kms_master_key_id"))
)


class _Properties(Mapping[str, Any]):
    """Each argument is evaluated when it is looked at, so that a table can do without an unknown one."""

    def __init__(self, arguments: Arguments, source: Source) -> None:
        self._arguments, self._source = arguments, source
        self._names = {property_name(name): name for name in arguments}

    def __getitem__(self, name: str) -> Any:
        value = known(self._arguments[self._names[name]])
        if name == "KeySchema" and isinstance(value, str):  # the provider takes the table's key as JSON
            try:
                value = orjson.loads(value)
            except orjson.JSONDecodeError:
                raise ValueError(f"{self._source}: key_schema is not JSON") from None
        return value if name == "PolicyDocument" else self._converted(value)

    def _converted(self, value: Any) -> Any:
        if isinstance(known(value), list):
            return [self._converted(each) for each in value]
        return _Properties(value, self._source) if isinstance(value, Mapping) else value

    def __contains__(self, name: object) -> bool:
        return name in self._names

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)


def table_name(arguments: Arguments, label: str) -> str:
    """Return the name of a table. Without one, AWS invents a name; here it is the resource's label."""
    return text(arguments.get("table_name") or label)


def read_table(
    reading: Reading, source: Source, arguments: Arguments, label: str, region: str | None
) -> None:
    """Read a table. Raises `ValueError`."""
    name = table_name(arguments, label)
    node = Node(Template(reading, source, {}, region), _Properties(arguments, source), source)
    with (
        reading.about(name),
        node.accounted(f"table {name}", *_IRRELEVANT, vocabulary=_VOCABULARY) as properties,
    ):
        reading.add_table(source, table_request(name, TABLE, properties), region)
