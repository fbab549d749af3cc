"""The attribute values that identify the item of a part, also if the part is a PartiQL statement."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from trinamo.access.accesses import Access
from trinamo.base import ReadOnlyTree

if TYPE_CHECKING:
    from trinamo.expressions.syntax import ConditionTree
    from trinamo.partiql import Statement
    from trinamo.partiql.syntax import ValueLiteral


def attributes_of(part: Access) -> ReadOnlyTree:
    """Return the item of a put or an INSERT, the key, or each `name = value` that a WHERE requires. Values are not validated.

    Of a statement it returns only scalars and parameters, since a key has no other values.
    """
    if part.statement is None:
        return part.attributes or {}
    from trinamo.partiql.syntax import Exists, Insert

    body = part.statement.body
    if not isinstance(body, Insert):
        where = body.select.where if isinstance(body, Exists) else body.where
        entries = tuple(equalities(part.statement, where))
    else:
        entries = body.item.entries
    return {name: value for name, literal in entries if (value := value_of(part, literal)) is not None}


def value_of(part: Access, literal: "ValueLiteral") -> ReadOnlyTree | None:
    """Return the value of a scalar or a parameter in a part's statement."""
    from trinamo.partiql.syntax import Parameter, Scalar

    given = part.members.get("Parameters")
    parameters = given if isinstance(given, list) else []
    if isinstance(literal, Parameter) and literal.position < len(parameters):
        value = parameters[literal.position]
        return value if isinstance(value, dict) else None
    return {literal.code: literal.content} if isinstance(literal, Scalar) else None


def equalities(statement: "Statement", where: "ConditionTree | None") -> Iterator[tuple[str, "ValueLiteral"]]:
    """Yield each `name = value` that a WHERE requires."""
    from trinamo.expressions.syntax import And, Comparison, Path, Value

    match where:
        case And(terms):
            for term in terms:
                yield from equalities(statement, term)
        case Comparison(Path((str(name),)), "=", Value(value)) | Comparison(
            Value(value), "=", Path((str(name),))
        ):
            yield statement.names[name], statement.literals[value]
