"""Conditions in which quotes may be lost or misplaced.

A shell turns "status <> "paid"" into `status <> paid`. That compares two attributes, and is true if the second is
missing. The text cannot tell this slip from `paid <> due`, so a write needs its condition to hold in both readings:

    status <> paid            →  status <> paid AND status <> "paid"
    NOT contains(tags, vip)   →  NOT (contains(tags, vip) OR attribute_not_exists(vip) AND contains(tags, "vip"))
    total <> "5"              →  total <> "5" AND total <> 5

Only a term that a slip makes true gets a second reading: `<>`, and any other term below NOT. The service evaluates
both readings in the write itself. A name in backticks and a value in DynamoDB JSON have only one reading.

A filter stays as typed. Its `Doubt`s are settled by the items, before any is printed.
"""

import copy
import json
import re
from collections.abc import Iterator, Sequence
from typing import Any, Final

import attrs

from trinamo.cli.common.expressions import (
    FOR_HINTS,
    PADDED,
    InvalidExpression,
    RequestExpressions,
    leading_zero,
)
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

type _Term = Comparison | Between | In | FunctionCall
type _Names = tuple[str, ...]

_CONSTANTS: Final = ("true", "false", "null")
_NAME: Final = re.compile(r"[^\W\d][\w -]{0,60}")
_NUMBER_OR_BOOLEAN: Final = re.compile(
    r"0|-?[1-9][0-9]{0,30}|-?(0|[1-9][0-9]{0,15})\.[0-9]{0,15}[1-9]|true|false"
)
_STRING_FUNCTIONS: Final = ("contains", "begins_with")
QUOTING: Final = "put strings in quotes, and attribute names in `backticks`"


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

    def as_string_in(self, item: Item) -> str:
        """Return a sentence if the other operand has this text in an item, and else ""."""
        stored, string = _value_at(item, self.compared_with) or {}, {"S": self.text}
        if stored == string or self.text in stored.get("SS", ()) or string in stored.get("L", ()):
            return f"{'.'.join(self.compared_with)} has the string {display_value(string)}"
        return ""


@attrs.frozen
class _OtherType:
    """A second reading that compares an attribute with the number or Boolean that a string spells."""

    path: _Names
    value: AttributeValue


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

    def hint(self, item: Item | None) -> str:
        """Return an addition to the error of a failed condition, if the item suggests that its quotes are wrong."""
        if not item:
            return ""
        for other in self.other_types:
            if _value_at(item, other.path) == other.value:
                shown = display_value(other.value)
                return (
                    f"; {'.'.join(other.path)} is {shown}: omit the quotes, or compare it with the string "
                    f'{{"S": "{shown}"}} and --dynamodb-json'
                )
        for doubt in self.doubts:
            if found := doubt.as_string_in(item):
                typed = (
                    ""
                    if doubt.path
                    else "; a value in DynamoDB JSON, with --dynamodb-json, matches only its type"
                )
                return f"; {found}: {QUOTING}{typed}"
            if doubt.path and not doubt.is_in(item):
                return f"; the item has no attribute {doubt.text}: {QUOTING}"
        return ""


def read_guard(expressions: RequestExpressions, text: str) -> Condition:
    """Return the condition of a write. Raises `InvalidExpression`."""
    return _read(expressions, text, guards=True)


def read_filter(expressions: RequestExpressions, text: str) -> Condition:
    """Return a filter. Its doubts are the words that were read as attributes. Raises `InvalidExpression`."""
    condition = _read(expressions, text, guards=False)
    for doubt in condition.doubts:
        if doubt.compared_with and PADDED.match(doubt.text):
            raise InvalidExpression(leading_zero(doubt.text))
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
        raise InvalidExpression(
            "the condition is too long to be checked for missing quotes: shorten it, "
            "or write its values in DynamoDB JSON, with --dynamodb-json"
        ) from None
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
            raise InvalidExpression(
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
        if is_equality and self.names(subject):
            readers.append(self.without_quotes)
        for reader in readers:
            values = [reader(operand) for operand in rest]
            if not any(values) or not self.is_valid(term, values):
                continue
            first = subject if name is None else Path((self.expressions.name(name),))
            operands = list(map(self.replaced, rest, values))
            reading: ConditionTree = _with_operands(term, [first, *operands])
            if reader == self.without_quotes:
                self.other_types += [_OtherType(self.names(first), value) for value in values if value]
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
        text = self.quoted(operand)
        if text is None or not _NUMBER_OR_BOOLEAN.fullmatch(text):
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
        """Return the value of a constant as Python spells it."""
        if isinstance(operand, Value):
            return None
        text = (self.unquoted(operand) or "").lower()
        text = "null" if text == "none" else text
        return to_value(json.loads(text)) if text in _CONSTANTS else None

    def quoted(self, operand: Operand) -> str | None:
        """Return the text of a string that was typed in quotes."""
        if not isinstance(operand, Value) or operand.placeholder not in self.expressions.in_quotes:
            return None
        return str(self.expressions.values[operand.placeholder]["S"])

    def quoted_name(self, operand: Operand) -> str | None:
        """Return the attribute that a string may be meant as. PartiQL has names in quotes."""
        text = self.quoted(operand)
        return text if text and _NAME.fullmatch(text) else None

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
