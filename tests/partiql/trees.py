"""Strategies for valid statements.

The strategies create trees with names in their paths and literals as values; `statement_of` replaces both by
placeholders, in order of writing.
"""

import itertools
from collections.abc import Callable
from typing import Any

import attrs
from hypothesis import HealthCheck, settings
from hypothesis import strategies as st

from trinamo.expressions.syntax import (
    Action,
    And,
    Between,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Not,
    Operand,
    Or,
    Path,
    Sum,
    Value,
)
from trinamo.model.values.numbers import NumberError, canonical
from trinamo.partiql import Statement
from trinamo.partiql.syntax import (
    Body,
    Delete,
    Exists,
    Insert,
    ListLiteral,
    MapLiteral,
    Order,
    Parameter,
    Scalar,
    Select,
    SetLiteral,
    Source,
    Update,
    ValueLiteral,
    label,
)

patient = settings(deadline=None, suppress_health_check=[HealthCheck.too_slow])  # for machines under load

_texts = st.text(alphabet="ab'\"\\;?é \n", max_size=4)
_names = _texts.filter(bool)


def _number(text: str) -> Scalar | None:
    try:
        return Scalar("N", canonical(text))
    except NumberError:
        return None


_numbers: st.SearchStrategy[ValueLiteral] = (
    st.from_regex(r"-?[0-9]{1,4}(\.[0-9]{1,3})?(e-?[0-9]{1,2})?", fullmatch=True)
    .map(_number)
    .filter(lambda found: found is not None)
    .map(lambda found: found or Scalar("N", "0"))
)
_scalars: st.SearchStrategy[ValueLiteral] = st.one_of(
    _texts.map(lambda text: Scalar("S", text)),
    _numbers,
    st.booleans().map(lambda content: Scalar("BOOL", content)),
    st.just(Scalar("NULL", True)),
)
_constants: st.SearchStrategy[ValueLiteral] = st.recursive(
    _scalars,
    lambda inner: st.one_of(
        st.lists(inner, max_size=3).map(lambda found: ListLiteral(tuple(found))),
        st.lists(inner, min_size=1, max_size=3).map(lambda found: SetLiteral(tuple(found))),
        st.lists(st.tuples(_names, inner), max_size=3).map(lambda found: MapLiteral(tuple(found))),
    ),
    max_leaves=4,
)
values = _constants | st.just(Parameter(0))
paths = st.builds(
    lambda first, rest: Path((first, *rest)), _names, st.lists(_names | st.integers(0, 99), max_size=3)
)
_values: st.SearchStrategy[Any] = values  # instead of their placeholders
operands: st.SearchStrategy[Operand] = (
    paths | _values | st.builds(lambda of: FunctionCall("size", (of,)), paths | _values)
)


def _is_missing(path: Path) -> ConditionTree:
    return FunctionCall("attribute_not_exists", (path,))


def _is_null(path: Path) -> ConditionTree:
    null: Any = Scalar("S", "NULL")
    return FunctionCall("attribute_type", (path, null))


_is = paths.map(_is_missing) | paths.map(_is_null)
_simple: st.SearchStrategy[ConditionTree] = st.one_of(
    st.builds(Comparison, operands, st.sampled_from(["=", "<>", "<", "<=", ">", ">="]), operands),
    st.builds(Between, operands, operands, operands),
    st.builds(In, operands, st.lists(operands, min_size=1, max_size=3).map(tuple)),
    _is,
    st.builds(
        lambda function, first, second: FunctionCall(function, (first, second)),
        st.sampled_from(["begins_with", "contains", "attribute_type"]),
        operands,
        operands,
    ),
)


def _joined(inner: st.SearchStrategy[ConditionTree]) -> st.SearchStrategy[ConditionTree]:
    terms = st.lists(inner, min_size=2, max_size=3).map(tuple)
    return st.builds(And, terms) | st.builds(Or, terms) | st.builds(Not, inner)


conditions: st.SearchStrategy[ConditionTree] = st.recursive(_simple, _joined, max_leaves=8)
_ordered = st.sampled_from(
    [Scalar("S", ""), Scalar("S", "a"), Scalar("N", "0"), Scalar("N", "1"), Parameter(0)]
)
_short_paths = st.sampled_from([Path(("a",)), Path(("b",)), Path(("'",)), Path(("a", "a", 0)), Path(("pk",))])
right_conditions: st.SearchStrategy[ConditionTree] = st.recursive(
    st.builds(Comparison, _short_paths, st.sampled_from(["=", "<>", "<", "<=", ">", ">="]), _ordered)
    | st.builds(In, _short_paths, st.lists(_ordered, min_size=1, max_size=3).map(tuple))
    | _short_paths.map(_is_missing)
    | _short_paths.map(_is_null)
    | st.builds(lambda of, content: FunctionCall("contains", (of, content)), _short_paths, _ordered),
    _joined,
    max_leaves=8,
)
_sums: st.SearchStrategy[Operand] = st.recursive(
    paths | _values,
    lambda inner: (
        st.builds(Sum, inner, st.sampled_from(["+", "-"]), inner)
        | st.builds(
            lambda one, other: FunctionCall("list_append", (one, other)),
            inner,
            inner,
        )
    ),
    max_leaves=5,
)
_sources = st.builds(Source, _names, st.none() | _names)
_tables = st.builds(Source, _names)
_where = st.none() | conditions
_orders = st.builds(Order, _names, st.booleans())
_columns = paths.map(lambda path: path.elements)
_selected = st.none() | st.lists(_columns, min_size=1, max_size=3, unique_by=label).map(tuple)
_selects = st.builds(Select, _selected, _sources, _where) | st.builds(
    Select, _selected, _sources, conditions, st.lists(_orders, max_size=2).map(tuple)
)
_sets: st.SearchStrategy[Any] = st.just(Parameter(0)) | st.lists(_constants, min_size=1, max_size=3).map(
    lambda found: SetLiteral(tuple(found))
)
_actions = st.one_of(
    paths.map(lambda path: Action("REMOVE", path, None)),
    st.builds(lambda path, operand: Action("SET", path, operand), paths, _sums),
    st.builds(
        lambda path, function, members: Action("SET", path, FunctionCall(function, (path, members))),
        paths,
        st.sampled_from(["set_add", "set_delete"]),
        _sets,
    ),
)
_bodies: st.SearchStrategy[Body] = st.one_of(
    _selects,
    _selects.map(Exists),
    st.builds(
        Insert,
        _tables,
        st.lists(st.tuples(_names, values), max_size=3).map(lambda found: MapLiteral(tuple(found))),
    ),
    st.builds(
        Update,
        _tables,
        st.lists(_actions, min_size=1, max_size=3).map(tuple),
        _where,
        st.sampled_from([None, "ALL OLD", "MODIFIED OLD", "ALL NEW", "MODIFIED NEW"]),
    ),
    st.builds(Delete, _tables, _where, st.sampled_from([None, "ALL OLD"])),
)


@attrs.define
class _Numbering:
    placeholders: dict[str, str] = attrs.field(factory=dict)  # by name
    literals: dict[str, ValueLiteral] = attrs.field(factory=dict)
    parameters: "itertools.count[int]" = attrs.field(factory=itertools.count)

    def put_in(self, node: Any) -> Any:
        """Return a tree with placeholders instead of names and literals."""
        if isinstance(node, Path):
            return Path(
                tuple([self._name(step) if isinstance(step, str) else step for step in node.elements])
            )
        if isinstance(node, ValueLiteral):
            placeholder = f":{len(self.literals)}"
            self.literals[placeholder] = self.numbered(node)
            return Value(placeholder)
        return _mapped(node, self.put_in)

    def _name(self, name: str) -> str:
        return self.placeholders.setdefault(name, f"#{len(self.placeholders)}")

    def numbered(self, node: Any) -> Any:
        """Return a literal with the positions of its parameters."""
        return (
            Parameter(next(self.parameters)) if isinstance(node, Parameter) else _mapped(node, self.numbered)
        )


def _mapped(node: Any, change: Callable[[Any], Any]) -> Any:
    if isinstance(node, tuple):
        return tuple([change(each) for each in node])
    if not attrs.has(type(node)):
        return node
    return type(node)(*[change(getattr(node, field.name)) for field in attrs.fields(type(node))])


def statement_of(body: Body) -> Statement:
    """Return the statement that the parser returns for this body."""
    numbering = _Numbering()
    made = numbering.numbered(body) if isinstance(body, Insert) else numbering.put_in(body)
    names = {placeholder: name for name, placeholder in numbering.placeholders.items()}
    return Statement(made, names, numbering.literals, next(numbering.parameters))


statements = _bodies.map(statement_of)
