"""Conditions in which quotes may be lost or misplaced.

A shell turns "status <> "paid"" into `status <> paid`. That compares two attributes, and is true if the second is
missing. The text cannot tell this slip from `paid <> due`, so a write needs its condition to hold in both readings:

    status <> paid            →  status <> paid AND status <> "paid"
    NOT contains(tags, vip)   →  NOT (contains(tags, vip) OR attribute_not_exists(vip) AND contains(tags, "vip"))
    "status" <> 'paid'        →  "status" <> 'paid' AND status <> 'paid'

Only a term that a slip makes true gets a second reading: `<>`, and any other term below NOT. The service evaluates
both readings in the write itself. A filter stays as typed, and `Doubt` helps to warn about it.

A correct script may mean a literal's type, as in `SET n = 5` if `n <> 5`, which converts the string "5". If only such a
second reading has failed a write, the write is sent again without that reading, and with a warning.
"""

import copy
import json
import re
from collections.abc import Iterator, Sequence
from typing import Any, Final, TypeAlias

import attrs

from trinamo.cli.common.expressions import FOR_HINTS, RequestExpressions
from trinamo.cli.common.literals import CODE, typed_value
from trinamo.expressions import ExpressionError, parse_condition, print_tree
from trinamo.expressions.syntax import (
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
    Value,
    children,
    nodes,
)
from trinamo.item_files.values import AttributeValue, Item, display_value, to_value

_Term: TypeAlias = Comparison | Between | In | FunctionCall
_Names: TypeAlias = tuple[str, ...]

_CONSTANTS: Final = ("true", "false", "null")
_NAME: Final = re.compile(r"[^\W\d][\w -]{0,60}")
_NUMBER_OR_BOOLEAN: Final = re.compile(
    r"0|-?[1-9][0-9]{0,30}|-?(0|[1-9][0-9]{0,15})\.[0-9]{0,15}[1-9]|true|false"
)
_STRING_FUNCTIONS: Final = ("contains", "begins_with")
_QUOTING: Final = "put strings in quotes, and attribute names in `backticks`"


@attrs.frozen
class Doubt:
    """An operand without quotes, which may be meant as the string `text`."""

    text: str
    path: _Names
    """Empty unless the operand was read as an attribute."""
    compared_with: _Names
    """Empty unless the other operand is an attribute."""

    def is_in(self, item: Item) -> bool:
        """Whether an item has the attribute that the operand names."""
        return _value_at(item, self.path) is not None


@attrs.frozen
class _OtherType:
    """A second reading that compares an attribute with the text of a `literal` in another type."""

    path: _Names
    literal: AttributeValue
    placeholder: str


@attrs.frozen
class Condition:
    """A condition as it is sent, and the operands that could have been meant otherwise."""

    expression: str
    doubts: Sequence[Doubt] = ()
    other_types: Sequence[_OtherType] = ()

    def members(self) -> dict[str, Any]:
        """Return the members of a write. `hint` needs the item that has failed the condition."""
        members = {"ConditionExpression": self.expression}
        return members | ({FOR_HINTS: "ALL_OLD"} if self.doubts or self.other_types else {})

    def drop_other_types(self, expressions: RequestExpressions, item: Item | None) -> list[str]:
        """Drop the second readings that match this item, if the literal's type may be meant. Return a warning for each.

        The request shares `expressions.values`, so it can then be sent again.
        """
        warnings = []
        for other in self.other_types:
            stored = _value_at(item or {}, other.path)
            if stored is None or stored == other.literal or stored != expressions.values[other.placeholder]:
                continue
            name, shown, literal = ".".join(other.path), display_value(stored), display_value(other.literal)
            if "S" in other.literal:
                warnings.append(
                    f"{name} is {shown}, which differs from the string {literal}: to match it, omit the quotes"
                )
            elif expressions.assigned.get(other.path) == other.literal:
                warnings.append(
                    f"{name} has the string {shown}, which differs from {literal}: to match it, add quotes"
                )
            else:
                continue
            expressions.values[other.placeholder] = other.literal
        return warnings

    def hint(self, item: Item | None) -> str:
        """Return an addition to the error of a failed condition, if the item suggests that quotes are missing."""
        if not item:
            return ""
        for doubt in self.doubts:
            stored = _value_at(item, doubt.compared_with) or {}
            string = {"S": doubt.text}
            if stored == string or doubt.text in stored.get("SS", ()) or string in stored.get("L", ()):
                return f"; {'.'.join(doubt.compared_with)} has the string {display_value(string)}: {_QUOTING}"
            if doubt.path and not doubt.is_in(item):
                return f"; the item has no attribute {doubt.text}: {_QUOTING}"
        return ""


def read_guard(expressions: RequestExpressions, text: str) -> Condition:
    """Return the condition of a write. Raises `InvalidExpression`."""
    return _read(expressions, text, guards=True)


def read_filter(expressions: RequestExpressions, text: str) -> Condition:
    """Return a filter. Its doubts are the words that were read as attributes. Raises `InvalidExpression`."""
    condition = _read(expressions, text, guards=False)
    for doubt in condition.doubts:
        if CODE.match(doubt.text):
            expressions.warnings.append(f"{doubt.text} is read as a number: put strings in quotes")
    return attrs.evolve(condition, doubts=[doubt for doubt in condition.doubts if doubt.path])


def _read(expressions: RequestExpressions, text: str, *, guards: bool) -> Condition:
    typed = expressions.add(text)
    try:
        tree = parse_condition(typed)
    except ExpressionError:
        return Condition(typed)  # the service reports it
    try:  # on a copy, because the service rejects unused placeholders
        parse_condition(print_tree(_Readings(copy.deepcopy(expressions), guards).of(tree)))
    except ExpressionError:
        expressions.warnings.append("the condition is too long to be checked for missing quotes")
        return Condition(typed)
    readings = _Readings(expressions, guards)
    rewritten = readings.of(tree)
    tested = {readings.names(path) for path in _tested_for_existence(tree)}
    doubts = [doubt for doubt in dict.fromkeys(readings.doubts) if doubt.path not in tested - {()}]
    return Condition(typed if rewritten == tree else print_tree(rewritten), doubts, readings.other_types)


@attrs.define
class _Readings:
    expressions: RequestExpressions
    guards: bool
    doubts: list[Doubt] = attrs.Factory(list)
    other_types: list[_OtherType] = attrs.Factory(list)

    def of(self, tree: ConditionTree, negated: bool = False) -> ConditionTree:
        match tree:
            case Not():
                return Not(self.of(tree.term, not negated))
            case And() | Or():
                return type(tree)(tuple(self.of(term, negated) for term in tree.terms))
            case FunctionCall() if tree.function not in _STRING_FUNCTIONS:
                return tree
        self.note_doubts(tree)
        is_unequal = isinstance(tree, Comparison) and tree.operator == "<>"
        first = self.with_constants(tree)
        others = list(self.other_readings(tree)) if self.guards and is_unequal != negated else []
        if not others:
            return first
        return And((first, *others)) if is_unequal else Or((first, *others))

    def note_doubts(self, term: _Term) -> None:
        subject, *rest = _operands(term)
        for operand in rest:
            if (text := self.unquoted(operand)) is not None and self.constant(term, operand) is None:
                self.doubts.append(Doubt(text, self.names(operand), self.names(subject)))
        if (name := self.quoted_name(subject)) and all(isinstance(operand, Value) for operand in rest):
            self.expressions.warnings.append(
                f'"{name}" is a string, so it is the same for every item: put attribute names in `backticks`'
            )

    def with_constants(self, term: _Term) -> ConditionTree:
        """Read `True` as true, and so on, unless the item has an attribute of that name."""
        subject, *rest = _operands(term)
        words = [operand for operand in rest if self.constant(term, operand) is not None]
        if not words:
            return term
        constants = [self.replaced(operand, self.constant(term, operand)) for operand in rest]
        exists = FunctionCall("attribute_exists", (words[0],))
        return Or((And((exists, term)), And((Not(exists), _with_operands(term, [subject, *constants])))))

    def other_readings(self, term: _Term) -> Iterator[ConditionTree]:
        subject, *rest = _operands(term)
        is_equality = _is_equality(term)
        readers = [self.string, self.foreign_value] if is_equality else [self.string]
        if is_equality and isinstance(term, Comparison) and isinstance(term.right, Path):  # `paid <> status`
            for value in filter(None, (reader(subject) for reader in readers)):
                yield attrs.evolve(term, left=self.replaced(subject, value))
        name = self.quoted_name(subject)
        if name is None and not isinstance(subject, Path):
            return
        if name is not None and all(isinstance(operand, Value) for operand in rest):
            yield _with_operands(term, [Path((self.expressions.name(name),)), *rest])
        if is_equality and self.names(subject):
            readers.append(self.without_quotes)
        for reader in readers:
            values = [reader(operand) for operand in rest]
            if not any(values) or not self.is_valid(term, values):
                continue
            first = subject if name is None else Path((self.expressions.name(name),))
            operands = list(map(self.replaced, rest, values))
            reading: ConditionTree = _with_operands(term, [first, *operands])
            if is_equality and reader != self.foreign_value:
                self.other_types += [
                    _OtherType(self.names(first), self.expressions.values[old.placeholder], new.placeholder)
                    for old, new in zip(rest, operands, strict=True)
                    if isinstance(old, Value) and isinstance(new, Value) and old != new
                ]
            # An order or a substring often holds by chance, so there a stored attribute settles the doubt.
            words = [each for each, value in zip(rest, values, strict=True) if value and self.names(each)]
            if words and not is_equality:
                reading = And((FunctionCall("attribute_not_exists", (words[0],)), reading))
            yield reading

    def is_valid(self, term: _Term, values: Sequence[AttributeValue | None]) -> bool:
        """The service rejects a BETWEEN whose bounds differ in type, or are in the wrong order."""
        if not isinstance(term, Between):
            return True
        lower, upper = (
            value or (self.expressions.values[bound.placeholder] if isinstance(bound, Value) else {})
            for bound, value in zip((term.lower, term.upper), values, strict=True)
        )
        if not (lower and upper):
            return True
        return "S" in lower and "S" in upper and bool(lower["S"] <= upper["S"])

    def names(self, operand: Operand) -> _Names:
        """Return the names in a path, or () if the operand is no path or has an index."""
        if not isinstance(operand, Path) or any(isinstance(step, int) for step in operand.elements):
            return ()
        return tuple(self.expressions.names[str(step)] for step in operand.elements)

    def unquoted(self, operand: Operand) -> str | None:
        """Return the text of an operand that was typed without any quotes."""
        if isinstance(operand, Value):
            return self.expressions.unquoted.get(operand.placeholder)
        names = self.names(operand)
        is_bare = isinstance(operand, Path) and self.expressions.in_backticks.isdisjoint(operand.elements)
        return ".".join(names) if names and is_bare else None

    def string(self, operand: Operand) -> AttributeValue | None:
        text = self.unquoted(operand)
        return None if text is None else {"S": text}

    def without_quotes(self, operand: Operand) -> AttributeValue | None:
        """Return the number or the Boolean that a string spells."""
        text = self.expressions.values[operand.placeholder].get("S") if isinstance(operand, Value) else None
        if not isinstance(text, str) or not _NUMBER_OR_BOOLEAN.fullmatch(text):
            return None
        return {"BOOL": text == "true"} if text in _CONSTANTS else {"N": text}

    def constant(self, term: _Term, operand: Operand) -> AttributeValue | None:
        text = (self.unquoted(operand) or "").lower()
        takes_any_type = _is_equality(term) or (
            isinstance(term, FunctionCall) and term.function == "contains"
        )
        is_constant = isinstance(operand, Path) and text in _CONSTANTS and takes_any_type
        return self.foreign_value(operand) if is_constant else None

    def foreign_value(self, operand: Operand) -> AttributeValue | None:
        """Return the value of a constant as Python spells it, or of DynamoDB JSON that lacks its flag."""
        if isinstance(operand, Value):
            typed = typed_value(self.expressions.values[operand.placeholder])
            return typed if typed is not None and _is_valid(typed) else None
        text = (self.unquoted(operand) or "").lower()
        text = "null" if text == "none" else text
        return to_value(json.loads(text)) if text in _CONSTANTS else None

    def quoted_name(self, operand: Operand) -> str | None:
        """Return the attribute that PartiQL would read in a string in double quotes."""
        if not isinstance(operand, Value) or operand.placeholder not in self.expressions.in_double_quotes:
            return None
        text: str = self.expressions.values[operand.placeholder]["S"]
        return text if _NAME.fullmatch(text) else None

    def replaced(self, operand: Operand, value: AttributeValue | None) -> Operand:
        return operand if value is None else Value(self.expressions.value(value))


def _is_equality(term: _Term) -> bool:
    return isinstance(term, In) or (isinstance(term, Comparison) and term.operator in ("=", "<>"))


def _operands(term: _Term) -> list[Operand]:
    return [operand for operand in children(term) if isinstance(operand, Operand)]


def _with_operands(term: _Term, operands: Sequence[Operand]) -> _Term:
    match term:
        case Comparison():
            return Comparison(operands[0], term.operator, operands[1])
        case Between():
            return Between(*operands)
        case In():
            return In(operands[0], tuple(operands[1:]))
        case FunctionCall():
            return FunctionCall(term.function, tuple(operands))


def _tested_for_existence(tree: ConditionTree) -> Iterator[Operand]:
    for node in nodes(tree):
        if isinstance(node, FunctionCall) and node.function.startswith("attribute_"):
            yield from node.arguments[:1]


def _value_at(item: Item, path: _Names) -> AttributeValue | None:
    value: AttributeValue | None = {"M": item}
    for name in path:
        value = (value or {}).get("M", {}).get(name)
    return value if path else None


def _is_valid(value: AttributeValue) -> bool:
    """Whether DynamoDB accepts a value. `{"N": "north"}` can only be meant as a map."""
    from trinamo.model.requests.errors import ApiError
    from trinamo.model.values.validation import read_attributes

    try:
        return read_attributes({"value": copy.deepcopy(value)}).error is None
    except ApiError:
        return False
