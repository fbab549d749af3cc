"""Conditions and updates as Python expressions. They become DynamoDB's expressions, with placeholders for all names and values.

    Key("user") == "ann"                      Key("at").between(1, 9)            Key("at").begins_with("2026-")
    (Attr("qty") > 0) & ~Attr("sold").exists()             Attr("size").is_in(["S", "M"])
    Set("qty", Attr("qty") + 1)               Set("log", Attr("log").if_missing([]).append(["sold"]))
    Remove("note", "tags[0]")                 Add("visits", 1)                   Delete("tags", {"new"})
    Raw("attribute_exists(#n)", names={"#n": "name"})

`&`, `|` and `~` combine conditions. Python's `and`, `or`, `not` and chained comparisons cannot, and raise an error. A path has names
separated by dots, and list positions in brackets: `address.lines[0]`. `Attr.named("a.b")` is a name that contains a dot.

All expressions of one request share one `Names`, so no placeholder has two meanings. Pure.
"""

import contextlib
import itertools
import re
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from typing import TYPE_CHECKING, Any, Final, Literal

import attrs

from trinamo.client.codec import losses
from trinamo.client.codec.codec import Codec, codec_for
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.places import Steps, Use, storing
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.targets import SETS, Match, Target, locate

if TYPE_CHECKING:
    from trinamo.client.codec.shape import Shape

AttributeType = Literal["S", "N", "B", "BOOL", "NULL", "SS", "NS", "BS", "L", "M"]
ClassCode = Literal["logged", "on", "off", "put"]
"""Whether a class's validators and serializers convert a request's values. With "put", the request stores that class."""
_EXPRESSION_SIZE_MAX: Final = 4096  # DynamoDB's limit
_STEP: Final = re.compile(r"([^.\[\]]+)((?:\[[0-9]+\])*)")
_POSITION: Final = re.compile(r"\[([0-9]+)\]")


@attrs.frozen
class Path:
    """The path to a value in an item: names and list positions."""

    steps: tuple[str | int, ...]

    @classmethod
    def parse(cls, text: str) -> "Path":
        """Parse a path such as `address.lines[0]`. Raises `ValueError`."""
        if type(text) is str and text.isidentifier():
            return cls((text,))
        steps: list[str | int] = []
        for part in text.split("."):
            found = _STEP.fullmatch(part)
            if found is None:
                raise ValueError(f"{text!r} is not a path such as address.lines[0]")
            steps.append(found[1])
            steps += map(int, _POSITION.findall(found[2]))
        return cls(tuple(steps))

    def text(self) -> str:
        """Return the path as `parse` reads it."""
        parts = [f"[{step}]" if isinstance(step, int) else f".{step}" for step in self.steps]
        return "".join(parts).removeprefix(".")

    def render(self, names: "Names") -> str:
        """Return the path in DynamoDB's syntax."""
        steps = names.stored_steps(self)
        if len(steps) == 1 and isinstance(steps[0], str):
            return names.name(steps[0])
        parts = [f"[{step}]" if isinstance(step, int) else f".{names.name(step)}" for step in steps]
        return "".join(parts).removeprefix(".")


class Names:
    """The placeholders for the names and values in all expressions of a request.

    `of` is the class or union of the request's items. A value is then converted as the field at its path is.
    An entity gives the attributes of its templates and tag as `keys`. Its paths may use the Python names of fields.
    With `is_old`, the class describes the item before an update, so it rejects no new value.
    With `is_returned`, a write returns an object of the class.
    """

    def __init__(
        self,
        *,
        floats: bool = False,
        codec: Codec | None = None,
        of: Any = None,
        keys: Container[str | int] | None = None,
        code: ClassCode = "on",
        is_old: bool = False,
        is_returned: bool = False,
    ) -> None:
        self._code = code
        self._is_old = is_old
        self._has_one_form = False
        self._use = Use.FIND
        self._is_read_back = is_returned or keys is not None
        self._is_negated = False
        self._codec = codec or codec_for(floats)
        self._root = None if of is None else self._codec.shape(of)
        self._keys = keys
        self._names: dict[str, str] = {}  # placeholders by name
        self._given: dict[str, str] = {}  # names by placeholder, for placeholders of users
        self._values: dict[str, Any] = {}

    def name(self, name: str) -> str:
        """Return the placeholder for an attribute name."""
        return self._names.setdefault(name, f"#n{len(self._names)}")

    def value(self, value: Any, at: Path | None = None, *, is_assigned: bool = False) -> str:
        """Return a new placeholder for a value, which is for the path `at`. Raises `NotAnAttribute`."""
        return self.stored(self._attribute(value, at, is_assigned))

    def stored(self, attribute: AttributeValue) -> str:
        """Return a new placeholder for a value in DynamoDB's JSON."""
        number = len(self._values)
        while (placeholder := f":v{number}") in self._values:  # used by the user
            number += 1
        self._values[placeholder] = attribute
        return placeholder

    def equals(self, value: Any, at: Path | None) -> list[str | None]:
        """Return a placeholder for each form in which a write may have stored a value. None is a missing attribute."""
        if isinstance(value, Operand):
            return [value.render(self)]
        if at is None or self._root is None or self._has_one_form:
            return [self.value(value, at)]
        target = self._target(at.steps)
        match = target.to_match(value)
        if self._would_permit_by_none(match):
            return [self.value(value, at)]
        if target.omits(match.normal) or (match.normal is None and self._is_in_key(target)):
            return [None] if isinstance(value, AbstractSet) and not value else [self.value(value, at), None]
        if target.rules is None:
            return [self.value(value, at)]
        return [self.stored(each) for each in self._forms(match)]

    def _would_permit_by_none(self, match: Match) -> bool:
        """Return whether a validator's None would permit a write, as a blank token for a user without one. Logs it."""
        is_made_none = match.normal is None and match.given is not None
        if not is_made_none or self._use is not Use.GUARD or self._is_negated:
            return False
        losses.report(
            f"A validator of {match.target.field_label} turns a value of a write's condition into None, which permits no"
            " write. To match an item without a value, compare with None itself."
        )
        return True

    @contextlib.contextmanager
    def negated(self) -> Iterator[None]:
        """Render the inside of a NOT, where a match forbids a write."""
        self._is_negated = not self._is_negated
        yield
        self._is_negated = not self._is_negated

    def elements(self, value: Any, at: Path) -> list[str]:
        """Return a placeholder for each form in which a write may have added an element to the container at a path."""
        if self._root is None or isinstance(value, Operand):
            return [_operand(value, self, Path((*at.steps, 0)))]
        container, target = self._target(at.steps), self._target((*at.steps, 0))
        if container.rules is None and target.rules is None:
            return [self.value(value, Path((*at.steps, 0)))]
        match = target.to_match(value, within=container)
        if self._would_permit_by_none(match):
            match.normal = value
        return [self.stored(each) for each in self._forms(match)]

    def members(self, values: Any, at: Path) -> str:
        """Return the placeholder of a set that has each form in which a write may have added these elements."""
        if self._root is None or not isinstance(values, AbstractSet) or not values:
            return self.value(values, at)
        target, element = self._target(at.steps), self._target((*at.steps, 0))
        if target.rules is None and element.rules is None:
            return self.value(values, at)
        target = target.used_for(Use.GUARD, is_read_back=self._is_read_back)
        forms = self._forms(target.to_match(values, element=element))
        (kind,) = forms[0]
        if kind not in SETS:
            return self.stored(forms[0])
        return self.stored({kind: sorted({each for form in forms for each in form.get(kind, ())})})

    def _forms(self, match: Match) -> list[AttributeValue]:
        target = match.target
        if target.rules is not None and target.rules.has_unconverted_items and target.shape.has_converter:
            losses.report(
                f"A comparison of {target.field_label} misses the items that a release before 0.9.0 has put,"
                " because it skipped the converters there. Read and put those items again."
            )
        if self._is_in_key(target):
            match = match.without_serializers()
        try:
            forms = match.attributes()
        except NotAnAttribute as error:
            error.within(target.label)
            raise
        if self._code == "logged":
            for each in forms:
                target.report_change(match.given, each)
        return forms

    def _is_in_key(self, target: Target) -> bool:
        """Return whether an entity's template writes an attribute, which it does without serializers."""
        return self._keys is not None and target.steps[0] in self._keys

    def stored_steps(self, path: Path) -> Steps:
        """Return the steps of a path in the item."""
        if self._root is None:
            return path.steps
        if self._keys is not None:
            return self._target(path.steps).steps
        if (target := locate(self._root, path.steps)).steps != path.steps:
            # A table's path may mean an attribute that the class does not declare, as in a migration.
            losses.report(
                f"{target.label} is stored as {Path(target.steps).text()}, so the path {path.text()} is another"
                " attribute. Use the stored name."
            )
        return path.steps

    def omits(self, value: Any, at: Path) -> bool:
        """Return whether a put would leave this value out: an empty set, or None with `OmitNone`."""
        return self._root is not None and self._target(at.steps).omits(value)

    def has_converter(self, at: Path) -> bool:
        """Return whether the value at a path, or a part of it, has a converter."""
        return self._root is not None and self._target(at.steps).shape.has_converter

    def _attribute(self, value: Any, at: Path | None, is_assigned: bool) -> dict[str, Any]:
        try:
            if at is None or self._root is None:
                return self._codec.value(value)
            target = self._target(at.steps)
            if value is not None and target.omits(value):
                return self._codec.value(value)
            if target.rules is None or self._is_in_key(target):
                return target.shape.dump(value)
            if is_assigned and (target.shape.holds(value) or not self._is_old):
                return target.to_store(value, is_normal=True).attribute()
            stored = target.to_bound(value)
            if self._code == "logged":
                target.report_change(value, stored)
            return stored
        except NotAnAttribute as error:
            if at is not None:
                error.within(f".{at.text()}")
                error.within("" if self._root is None else self._root.name)
            raise

    def _target(self, steps: Steps) -> Target:
        assert self._root is not None
        target = locate(self._root, steps, self._keys is not None and steps[0] not in self._keys)
        if target.rules is None:
            return target
        if self._code == "off":
            return attrs.evolve(target, rules=None)
        if self._code == "put":
            target = attrs.evolve(target, trusts_serializer=True)
        return target.used_for(self._use, is_read_back=self._is_read_back)

    def _normalize(self, steps: Steps, value: Any) -> Any:
        target = self._target(steps)
        if target.rules is None:
            return value
        try:
            new = target.to_store(value)
        except CannotLoad:
            if not self._is_old:
                raise
            new = target.to_store(value, is_normal=True)
        if self._code == "logged" and not target.omits(value):
            with contextlib.suppress(NotAnAttribute):  # the request raises it, with its path
                target.report_change(value, new.attribute())
        return new.normal

    def _as_put(self, change: "Change") -> "Change":
        """Return a change that stores what a put would."""
        if self._keys is None and isinstance(change, Set | Add):  # an entity has normalized its changes
            change = normalized(change, self._normalize)
        if isinstance(change, Set) and self.omits(change.value, path_of(change.path)):
            return Remove(change.path)
        return change

    def add(self, names: Mapping[str, str], values: Mapping[str, Any]) -> None:
        """Add placeholders of a `Raw` expression. Raises `ValueError` for one that has another meaning already."""
        for placeholder, name in names.items():
            if self._given.setdefault(placeholder, name) != name:
                raise ValueError(f"{placeholder} has two names in one request")
        for placeholder, value in values.items():
            attribute = self._codec.value(value)
            if self._values.setdefault(placeholder, attribute) != attribute:
                raise ValueError(f"{placeholder} has two values in one request")

    def condition(self, condition: "Condition | str") -> str:
        """Return a condition in DynamoDB's syntax."""
        if isinstance(condition, str):
            return condition
        earlier = len(self._values)
        text = _checked(condition).render(self)
        if len(text) <= _EXPRESSION_SIZE_MAX or self._root is None or self._has_one_form:
            return text
        losses.report(
            "A condition is too long to match each form in which its class may have stored a value."
            " It compares with only one form of each value, and may miss items. Use shorter lists."
        )
        self._values = dict(itertools.islice(self._values.items(), earlier))
        return self.key_condition(condition)

    def guard(self, condition: "Condition | str") -> str:
        """Like `condition`, for the condition of a write."""
        self._use = Use.GUARD
        return self.condition(condition)

    def key_condition(self, condition: "Condition | str") -> str:
        """Like `condition`, for a key condition, which can have only one form of each value."""
        self._has_one_form = True
        text = self.condition(condition)
        self._has_one_form = False
        return text

    def projection(self, paths: Sequence[str]) -> str:
        """Return a projection in DynamoDB's syntax."""
        if isinstance(paths, str):
            raise TypeError("attributes must be a list of paths, not a string")
        return ", ".join(Path.parse(path).render(self) for path in paths)

    def update(self, changes: Sequence["Change | str"], *, reports_stale: bool = True) -> str:
        """Return an update in DynamoDB's syntax. All changes of one kind go into one clause."""
        self._use = Use.STORE
        texts = [change for change in changes if isinstance(change, str)]
        clauses: dict[str, list[str]] = {}
        if self._root is not None and reports_stale:
            self._report_stale(self._root, changes)
        for change in changes:
            if not isinstance(change, Change | str):
                raise _wrong_type('a change such as Set("qty", 1) or Add("sold", 1)', change)
            if not isinstance(change, str):
                if self._root is not None:
                    change = self._as_put(change)
                actions = (
                    change.actions(self) if isinstance(change, Delete) else storing(change.actions, self)
                )
                clauses.setdefault(change.clause, []).extend(actions)
        texts += [
            f"{clause} {', '.join(actions)}" if clause else " ".join(actions)
            for clause, actions in clauses.items()
        ]
        return " ".join(texts)

    def _report_stale(self, root: "Shape", changes: Sequence["Change | str"]) -> None:
        """Tell each object on the paths of an update which of its attributes change."""
        top: set[str | int] = set()
        nested: dict[tuple[str | int, ...], set[str | int]] = {}
        for change in changes:
            if isinstance(change, (Set, Add, Delete, Remove)):
                for path in change.paths if isinstance(change, Remove) else (change.path,):
                    if isinstance(path, str) and path.isidentifier():  # saves parsing it again
                        top.add(path)
                        continue
                    steps = path_of(path).steps
                    top.add(steps[0])
                    for depth in range(1, len(steps)):
                        nested.setdefault(steps[:depth], set()).add(steps[depth])
        root.report_stale(top)
        for owner, attributes in nested.items():
            self._target(owner).shape.report_stale(attributes)

    def parameters(self) -> dict[str, Any]:
        """Return the parameters of the request that define the placeholders."""
        names = {placeholder: name for name, placeholder in self._names.items()}
        if clash := names.keys() & self._given.keys():
            raise ValueError(f"{min(clash)} is a placeholder reserved by the client; choose another name")
        found: dict[str, Any] = {}
        if names or self._given:
            found["ExpressionAttributeNames"] = names | self._given
        if self._values:
            found["ExpressionAttributeValues"] = self._values
        return found


class Condition:
    """A condition on an item."""

    def render(self, names: Names) -> str:
        """Return this in DynamoDB's syntax."""
        raise NotImplementedError

    def __and__(self, other: "Condition") -> "Condition":
        return _Combined(self, "AND", _checked(other))

    def __or__(self, other: "Condition") -> "Condition":
        return _Combined(self, "OR", _checked(other))

    def __invert__(self) -> "Condition":
        return _Not(self)

    def __bool__(self) -> bool:
        raise TypeError(
            "combine conditions with &, | and ~, not with and, or and not; use between instead of a chained comparison"
        )


class _Alternatives(str):
    """The text of conditions that OR joins. It has no parentheses yet, because DynamoDB rejects redundant ones."""


def _any_of(texts: Sequence[str]) -> str:
    return texts[0] if len(texts) == 1 else _Alternatives(" OR ".join(texts))


def _is_among(operand: str, values: Sequence[Sequence[str | None]]) -> str:
    """Return the test for any form of some values. IN takes at most 100 operands, so each list has one form of each."""
    ranks = [list(filter(None, rank)) for rank in itertools.zip_longest(*values)] or [[]]
    texts = [f"{operand} IN ({', '.join(rank)})" for rank in ranks if rank or not values]
    if any(None in forms for forms in values):
        texts.append(f"attribute_not_exists({operand})")
    return _any_of(texts)


@attrs.frozen(eq=False)
class _Combined(Condition):
    left: Condition
    operator: str
    right: Condition

    def render(self, names: Names) -> str:
        return f"{self._side(self.left, names)} {self.operator} {self._side(self.right, names)}"

    def _side(self, side: Condition, names: Names) -> str:
        """Return one side, in parentheses if they are needed. Key conditions do not allow them around AND."""
        text = side.render(names)
        bare = not isinstance(side, _Combined | Raw) or (
            isinstance(side, _Combined) and side.operator == self.operator == "AND"
        )
        return text if bare and not isinstance(text, _Alternatives) else f"({text})"


@attrs.frozen(eq=False)
class _Not(Condition):
    condition: Condition

    def render(self, names: Names) -> str:
        with names.negated():
            return f"NOT ({self.condition.render(names)})"


@attrs.frozen(eq=False)
class _Comparison(Condition):
    left: "Operand"
    sign: str
    right: Any

    def render(self, names: Names) -> str:
        left, at = self.left.render(names), _at(self.left)
        if self.sign not in ("=", "<>"):
            return f"{left} {self.sign} {_operand(self.right, names, at)}"
        if self.sign == "=":
            forms = names.equals(self.right, at)
        else:
            with names.negated():
                forms = names.equals(self.right, at)
        if len(forms) == 1 and forms[0] is not None:
            return f"{left} {self.sign} {forms[0]}"
        text = _is_among(left, [forms])
        return text if self.sign == "=" else f"NOT ({text})"


@attrs.frozen(eq=False)
class _Between(Condition):
    operand: "Operand"
    low: Any
    high: Any

    def render(self, names: Names) -> str:
        between, at = self.operand.render(names), _at(self.operand)
        return f"{between} BETWEEN {_operand(self.low, names, at)} AND {_operand(self.high, names, at)}"


@attrs.frozen(eq=False)
class _In(Condition):
    operand: "Operand"
    values: tuple[Any, ...]

    def render(self, names: Names) -> str:
        text, at = self.operand.render(names), _at(self.operand)
        return _is_among(text, [names.equals(value, at) for value in self.values])


@attrs.frozen(eq=False)
class _Test(Condition):
    """A function that returns true or false."""

    function: str
    arguments: tuple[Any, ...]

    def render(self, names: Names) -> str:
        if self.function == "contains":
            container, value = self.arguments
            text = container.render(names)
            return _any_of([f"contains({text}, {each})" for each in names.elements(value, container.path)])
        return f"{self.function}({', '.join(_operand(argument, names, None) for argument in self.arguments)})"


class Operand:
    """A value that can be compared, such as an attribute or its size. A comparison is a condition."""

    def render(self, names: Names) -> str:
        """Return this in DynamoDB's syntax."""
        raise NotImplementedError

    def __eq__(self, other: object) -> Condition:  # type: ignore[override]  # returns a condition
        return _Comparison(self, "=", other)

    def __ne__(self, other: object) -> Condition:  # type: ignore[override]  # returns a condition
        return _Comparison(self, "<>", other)

    __hash__ = None  # type: ignore[assignment]  # == returns a condition, so equality has no meaning for a hash

    def __lt__(self, other: Any) -> Condition:
        return _Comparison(self, "<", other)

    def __le__(self, other: Any) -> Condition:
        return _Comparison(self, "<=", other)

    def __gt__(self, other: Any) -> Condition:
        return _Comparison(self, ">", other)

    def __ge__(self, other: Any) -> Condition:
        return _Comparison(self, ">=", other)

    def between(self, low: Any, high: Any) -> Condition:
        """The value is between `low` and `high`, inclusive."""
        return _Between(self, low, high)

    def is_in(self, values: Iterable[Any]) -> Condition:
        """The value is one of these, at most 100."""
        return _In(self, tuple(values))


@attrs.frozen(eq=False)
class Stored(Operand):
    """A value that is in DynamoDB's JSON already."""

    attribute: AttributeValue

    def render(self, names: Names) -> str:
        return names.stored(self.attribute)


class Key:
    """A key attribute of a table or an index, for the key condition of a query."""

    def __init__(self, name: str) -> None:
        self._attribute = Attr.named(name)

    def __repr__(self) -> str:
        return f"Key({self._attribute.path.steps[0]!r})"

    def __eq__(self, other: object) -> Condition:  # type: ignore[override]  # returns a condition
        return self._attribute == other

    __hash__ = None  # type: ignore[assignment]  # == returns a condition, so equality has no meaning for a hash

    def __lt__(self, other: Any) -> Condition:
        return _Comparison(self._attribute, "<", other)

    def __le__(self, other: Any) -> Condition:
        return _Comparison(self._attribute, "<=", other)

    def __gt__(self, other: Any) -> Condition:
        return _Comparison(self._attribute, ">", other)

    def __ge__(self, other: Any) -> Condition:
        return _Comparison(self._attribute, ">=", other)

    def between(self, low: Any, high: Any) -> Condition:
        """The value is between `low` and `high`, inclusive."""
        return self._attribute.between(low, high)

    def begins_with(self, prefix: str | bytes) -> Condition:
        """The string or bytes begin with `prefix`."""
        return self._attribute.begins_with(prefix)


@attrs.frozen(eq=False)
class _Value(Operand):
    """An attribute or the result of a function. An update can set it, or add and subtract it."""

    def __add__(self, other: Any) -> "Sum":
        return Sum(self, "+", other)

    def __radd__(self, other: Any) -> "Sum":
        return Sum(other, "+", self)

    def __sub__(self, other: Any) -> "Sum":
        return Sum(self, "-", other)

    def __rsub__(self, other: Any) -> "Sum":
        return Sum(other, "-", self)

    def append(self, values: Any) -> "_Value":
        """Return the list, extended by a list of values at the end."""
        return _Call("list_append", (self, values))

    def prepend(self, values: Any) -> "_Value":
        """Return the list, extended by a list of values at the beginning."""
        return _Call("list_append", (values, self))


@attrs.frozen(eq=False)
class Sum:
    """The sum or difference of two values, for `Set`. DynamoDB does not allow it in conditions."""

    left: Any
    sign: str
    right: Any

    def render(self, names: Names) -> str:
        """Return this in DynamoDB's syntax."""
        if isinstance(self.left, Sum) or isinstance(self.right, Sum):
            raise TypeError("DynamoDB adds or subtracts only two values")
        at = _at(self.left) or _at(self.right)
        return f"{_operand(self.left, names, at)} {self.sign} {_operand(self.right, names, at)}"


@attrs.frozen(eq=False)
class _Call(_Value):
    function: str
    arguments: tuple[Any, ...]

    def render(self, names: Names) -> str:
        at = next(filter(None, map(_at, self.arguments)), None)
        return f"{self.function}({', '.join(_operand(argument, names, at) for argument in self.arguments)})"

    def render_for(self, names: Names, at: Path) -> str:
        """Like `render`, with each value in the form of the path that stores it."""
        texts = [
            each.render_for(names, at) if isinstance(each, _Call) else _operand(each, names, at)
            for each in self.arguments
        ]
        return f"{self.function}({', '.join(texts)})"


@attrs.frozen(eq=False, init=False)
class Attr(_Value):
    """An attribute, or a value inside one: `Attr("address.lines[0]")`, `Attr("address")["lines"][0]`."""

    path: Path

    def __init__(self, path: str | Path) -> None:
        object.__setattr__(self, "path", path if isinstance(path, Path) else Path.parse(path))

    @classmethod
    def named(cls, name: str) -> "Attr":
        """Return the attribute with exactly this name, which may contain dots and brackets."""
        return cls(Path((name,)))

    def __getitem__(self, step: str | int) -> "Attr":
        return Attr(Path((*self.path.steps, step)))

    def __iter__(self) -> Any:
        raise TypeError("an attribute cannot be iterated over: its value is in the database")

    def render(self, names: Names) -> str:
        return self.path.render(names)

    def exists(self) -> Condition:
        """The item has the attribute."""
        return _Test("attribute_exists", (self,))

    def missing(self) -> Condition:
        """The item does not have the attribute."""
        return _Test("attribute_not_exists", (self,))

    def is_type(self, type_: AttributeType) -> Condition:
        """The value has one of DynamoDB's types."""
        return _Test("attribute_type", (self, type_))

    def begins_with(self, prefix: str | bytes) -> Condition:
        """The string or bytes begin with `prefix`."""
        return _Test("begins_with", (self, prefix))

    def contains(self, value: Any) -> Condition:
        """A string contains this substring, or a set or list this element."""
        return _Test("contains", (self, value))

    def size(self) -> Operand:
        """Return the number of characters, bytes or elements."""
        return _Call("size", (self,))

    def if_missing(self, value: Any) -> _Value:
        """Return the attribute, or `value` if the item does not have it."""
        return _Call("if_not_exists", (self, value))


class UpdateAction:
    """The type of the changes that `update` takes: `Set`, `Remove`, `Add`, `Delete` and `Raw`."""

    clause: str = ""

    def actions(self, names: Names) -> list[str]:
        """Return the actions in DynamoDB's syntax."""
        raise NotImplementedError


Change = UpdateAction  # `trinamo.client.Change` is the record of a stream


@attrs.frozen(eq=False)
class Set(Change):
    """Set an attribute to a value, or to an expression of attributes: `Set("qty", Attr("qty") - 1)`."""

    path: "str | Path | Attr"
    value: Any
    clause = "SET"

    def actions(self, names: Names) -> list[str]:
        at = path_of(self.path)
        if isinstance(self.value, _Call) and names.has_converter(at):
            value = self.value.render_for(names, at)
        elif isinstance(self.value, (Operand, Sum)):
            value = self.value.render(names)
        else:
            value = names.value(self.value, at, is_assigned=True)
        return [f"{at.render(names)} = {value}"]


@attrs.frozen(eq=False, init=False)
class Remove(Change):
    """Remove attributes or list elements: `Remove("note", "lines[0]")`."""

    paths: "tuple[str | Path | Attr, ...]"
    clause = "REMOVE"

    def __init__(self, *paths: "str | Path | Attr") -> None:
        object.__setattr__(self, "paths", paths)

    def actions(self, names: Names) -> list[str]:
        return [path_of(path).render(names) for path in self.paths]


@attrs.frozen(eq=False)
class Add(Change):
    """Add to a number, or add elements to a set: `Add("sold", 1)`. The attribute need not exist."""

    path: "str | Path | Attr"
    value: Any
    clause = "ADD"

    def actions(self, names: Names) -> list[str]:
        at = path_of(self.path)
        return [f"{at.render(names)} {names.value(self.value, at)}"]


@attrs.frozen(eq=False)
class Delete(Change):
    """Delete elements of a set: `Delete("tags", {"new"})`."""

    path: "str | Path | Attr"
    values: Any
    clause = "DELETE"

    def actions(self, names: Names) -> list[str]:
        at = path_of(self.path)
        return [f"{at.render(names)} {names.members(self.values, at)}"]


@attrs.frozen(eq=False)
class Raw(Condition, Change):
    """A condition or update in DynamoDB's own syntax, with the placeholders that it uses.

    For example: `Raw("#n = :v", names={"#n": "total"}, values={":v": 1})`.
    """

    text: str
    names: Mapping[str, str] = attrs.field(factory=dict)
    values: Mapping[str, Any] = attrs.field(factory=dict)

    def render(self, names: Names) -> str:
        names.add(self.names, self.values)
        return self.text

    def actions(self, names: Names) -> list[str]:
        return [self.render(names)]


def normalized(change: Set | Add, normalize: Callable[[Steps, Any], Any]) -> Set | Add:
    """Return a change after `normalize` has seen each value and each new element that it would store."""
    path = path_of(change.path)

    def elements(values: Any) -> Any:
        if not isinstance(values, list | tuple | AbstractSet):
            return values
        found = [normalize((*path.steps, 0), each) for each in values]
        return set(found) if isinstance(values, AbstractSet) else found

    def whole(value: Any) -> Any:
        if not isinstance(value, (Operand, Sum)):
            return normalize(path.steps, value)
        if isinstance(value, _Call):
            convert = elements if value.function == "list_append" else whole
            return _Call(value.function, tuple(map(convert, value.arguments)))
        return value

    value = elements(change.value) if isinstance(change, Add) else whole(change.value)
    return change if value is change.value else attrs.evolve(change, value=value)


def computation(value: Any) -> tuple[str, tuple[Any, ...]] | None:
    """Return the operator or function, and the arguments, of a value that DynamoDB computes from others."""
    if isinstance(value, Sum):
        return value.sign, (value.left, value.right)
    return (value.function, value.arguments) if isinstance(value, _Call) else None


def key_comparisons(condition: Condition) -> list[tuple[str, str, Any]]:
    """Return the name, the operator and the value of each part of a key condition. Raises `TypeError` for other conditions."""
    match _checked(condition):
        case _Combined(left, "AND", right):
            return key_comparisons(left) + key_comparisons(right)
        case _Comparison(Attr(Path((str(name),))), sign, value) if sign != "<>":
            return [(name, sign, value)]
        case _Between(Attr(Path((str(name),))), low, high):
            return [(name, ">=", low), (name, "<=", high)]
        case _Test("begins_with", (Attr(Path((str(name),))), prefix)):
            return [(name, "begins_with", prefix)]
    raise TypeError(
        'a key condition compares fields of the key, as in Key("at") >= 5; use filter= for other conditions'
    )


def _checked(condition: object) -> Condition:
    if not isinstance(condition, Condition):
        raise _wrong_type('a condition such as Key("id") == "a" or Attr("qty") > 0', condition)
    return condition


def _wrong_type(expected: str, given: object) -> TypeError:
    """The message names the module, because boto3 has a `Key` and an `Attr` too."""
    name = f"{type(given).__module__}.{type(given).__qualname__}".removeprefix("builtins.")
    return TypeError(f"expected {expected} from trinamo.client, not {name}")


def path_of(path: "str | Path | Attr") -> Path:
    """Return the path that a change names."""
    if isinstance(path, Attr):
        return path.path
    return path if isinstance(path, Path) else Path.parse(path)


def _at(operand: Any) -> Path | None:
    """Return the path of the attribute whose type an operand has."""
    if isinstance(operand, _Call) and operand.function != "size":
        return next(filter(None, map(_at, operand.arguments)), None)
    return operand.path if isinstance(operand, Attr) else None


def _operand(value: Any, names: Names, at: Path | None) -> str:
    return value.render(names) if isinstance(value, Operand) else names.value(value, at)
