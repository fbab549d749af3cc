"""The attribute values that identify the item of a part, also if the part is a PartiQL statement."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from trinamo.access.accesses import Access, Tree

if TYPE_CHECKING:
    from trinamo.expressions.syntax import ConditionTree
    from trinamo.partiql import Statement
    from trinamo.partiql.syntax import ValueLiteral


def attributes_of(part: Access) -> Tree:
    """Return the item of a put or an INSERT, the key, or each `name = value` that a WHERE requires. Values are not validated.

    Of a statement it returns only scalars and parameters, since a key has no other values.
    """
    if part.statement is None:
        return part.attributes or {}
    from trinamo.partiql.syntax import Exists, Insert, MapLiteral, Parameter, Scalar

    given = part.members.get("Parameters")
    parameters = given if isinstance(given, list) else []

    def value_of(literal: "ValueLiteral") -> Tree | None:
        if isinstance(literal, Parameter) and literal.position < len(parameters):
            value = parameters[literal.position]
            return value if isinstance(value, dict) else None
        return {literal.code: literal.content} if isinstance(literal, Scalar) else None

    body = part.statement.body
    if not isinstance(body, Insert):
        where = body.select.where if isinstance(body, Exists) else body.where
        entries = tuple(_equalities(part.statement, where))
    elif isinstance(body.item, MapLiteral):
        entries = body.item.entries
    else:
        item = (value_of(body.item) or {}).get("M")
        return item if isinstance(item, dict) else {}
    return {name: value for name, literal in entries if (value := value_of(literal)) is not None}


def _equalities(
    statement: "Statement", where: "ConditionTree | None"
) -> Iterator[tuple[str, "ValueLiteral"]]:
    from trinamo.expressions.syntax import And, Comparison, Path, Value

    match where:
        case And(terms):
            for term in terms:
                yield from _equalities(statement, term)
        case Comparison(Path((str(name),)), "=", Value(value)) | Comparison(
            Value(value), "=", Path((str(name),))
        ):
            yield statement.names[name], statement.literals[value]
