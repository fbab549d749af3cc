"""Messages: frozen attrs classes that are sent as CBOR arrays.

A message class derives from `Message`, is frozen (`trinamo.base.immutable`), and has a name in `WIRE`:

    @frozen
    class Vote(Message):
        WIRE = "raft.vote"
        term: Term
        granted: bool

`to_wire` returns `["raft.vote", 7, True]`, which cbor2 can encode. `from_wire` is its strict inverse.

Each field is checked against its annotation when it is decoded, since a value of the wrong type is much harder to explain
once it is deep inside a replica. Fields may be int, str, bytes, bool, float, enums over str or int, NewTypes of those,
`X | None`, `tuple[X, ...]`, `tuple[X, Y]`, `dict[str, X]`, another message class (its fields follow without the name)
and `Message` (any message, with its name).

A message can be decoded by the version before and after its sender's (docs/design/processes.md): new fields go last and have
a default, which a decoder uses if an older sender left the field out. Further fields than those known are ignored. An unknown
name is an `UnknownMessage`.
"""

import enum
import types
import typing
from collections.abc import Callable
from operator import attrgetter, contains
from typing import Any, ClassVar, NoReturn, Union

import attrs

from trinamo.base import WireError

_registry: dict[str, type[Message]] = {}
_codecs: dict[type[Message], _Codec] = {}


class UnknownMessage(WireError):
    """The message has a name that this version does not know. It was certainly not handled."""


class Message:
    """Base of everything that is sent between processes. Subclasses are frozen and set `WIRE`, their name when sent."""

    __slots__ = ()
    WIRE: ClassVar[str] = ""

    def __init_subclass__(cls) -> None:
        # This is called twice, and the slotted class that attrs makes replaces the declared one.
        # `__attrs_init_subclass__` would need attrs 24.1.
        super().__init_subclass__()
        name = cls.__dict__.get("WIRE")
        if not name:
            return  # a base of other messages, such as Request
        other = _registry.get(name)
        if other is not None and other.__qualname__ != cls.__qualname__:
            raise TypeError(f"{cls.__qualname__} and {other.__qualname__} both have the name {name!r}")
        _registry[name] = cls


def to_wire(message: Message) -> list[Any]:
    """Return `[name, field, ...]`, made of types that CBOR has."""
    cls = type(message)
    return (_codecs.get(cls) or _codec(cls)).encode(message)


def from_wire(tree: object, accepted: frozenset[type[Message]] | None = None) -> Message:
    """Return the message that `to_wire` encoded as `tree`. Raises `WireError` for anything else.

    Only messages of the `accepted` classes are decoded; None accepts all.
    """
    if type(tree) is not list or not tree or type(tree[0]) is not str:
        raise WireError(f"a message is an array that begins with a name, not {_short(tree)}")
    cls = _registry.get(tree[0])
    if cls is None or (accepted is not None and cls not in accepted):
        raise UnknownMessage(f"unknown message {_short(tree[0])}")
    codec = _codecs.get(cls) or _codec(cls)
    return codec.decode(tree[1:])


class _Codec:
    """Encodes and decodes the fields of one message class.

    Its functions are compiled for the class, as attrs compiles `__init__`: loops over the fields take three times as long.
    """

    __slots__ = ("_cls", "_kinds", "_required", "decode", "encode", "encode_fields")

    def __init__(self, cls: type[Message]) -> None:
        fields = attrs.fields(cls)  # type: ignore[arg-type]  # every registered class is an attrs class
        hints = typing.get_type_hints(cls)
        self._cls = cls
        self._kinds = {
            each.name: _kind(hints[each.name], f"{cls.__qualname__}.{each.name}") for each in fields
        }
        self._required = sum(field.default is attrs.NOTHING for field in fields)
        compiled = self._compile()
        self.encode: Callable[[Message], list[Any]] = compiled["encode"]
        """Returns the name and the fields of a message."""
        self.encode_fields: Callable[[Message], list[Any]] = compiled["encode_fields"]
        self.decode: Callable[[list[Any]], Message] = compiled["decode"]
        """Returns the message with these fields."""

    def _compile(self) -> dict[str, Any]:
        names: dict[str, Any] = {"cls": self._cls, "decode_any": self._decode_any}
        values, packed, checks, unpacked = [], [], [], []
        for i, (name, kind) in enumerate(self._kinds.items()):
            names[f"types{i}"], names[f"pack{i}"], names[f"unpack{i}"] = _, pack, unpack = kind
            values.append(f"value{i}")
            checks.append(f"type(value{i}) in types{i}")
            packed.append(f"pack{i}(message.{name})" if pack else f"message.{name}")
            unpacked.append(f"unpack{i}(value{i})" if unpack else f"value{i}")
        source = f"""
def encode(message):
    return [{self._cls.WIRE!r}, {", ".join(packed)}]

def encode_fields(message):
    return [{", ".join(packed)}]

def decode(fields):
    if len(fields) == {len(values)}:
        [{", ".join(values)}] = fields
        if {" and ".join(checks) or True}:
            return cls({", ".join(unpacked)})
    return decode_any(fields[:{len(values)}])
"""
        exec(compile(source, f"<codec of {self._cls.WIRE}>", "exec"), names)
        return names

    def _decode_any(self, values: list[Any]) -> Message:
        """Decode the fields that another version has sent, or report what is wrong with them."""
        name = self._cls.WIRE
        if len(values) < self._required:
            raise WireError(f"{name} has at least {self._required} fields, not {len(values)}")
        decoded = []
        for value, (admitted, _, unpack) in zip(values, self._kinds.values(), strict=False):
            if type(value) not in admitted:
                raise WireError(f"{name} has an invalid field: {_short(value)}")
            decoded.append(value if unpack is None else unpack(value))
        return self._cls(*decoded)


def _codec(cls: type[Message]) -> _Codec:
    codec = _codecs[cls] = _Codec(cls)
    return codec


_PLAIN = frozenset({int, str, bytes, bool, float})
_Kind = tuple[frozenset[type], Callable[[Any], Any] | None, Callable[[Any], Any] | None]


def _kind(hint: Any, where: str) -> _Kind:
    """Return the raw types that an annotation admits, and the functions that encode and decode a value, if it needs any."""
    while isinstance(hint, typing.NewType):
        hint = hint.__supertype__
    if hint is float:
        return frozenset({float, int}), None, float
    if hint in _PLAIN:
        return frozenset({hint}), None, None
    if hint is type(None):
        return frozenset({type(None)}), None, None
    origin = typing.get_origin(hint)
    arguments = typing.get_args(hint)
    if origin in (Union, types.UnionType):
        return _union_kind(arguments, where)
    if origin is tuple:
        return _tuple_kind(arguments, where)
    if origin is dict:
        return _dict_kind(arguments, where)
    if isinstance(hint, type) and issubclass(hint, enum.Enum):
        return _enum_kind(hint)
    base = origin if origin is not None else hint
    if isinstance(base, type) and issubclass(base, Message):
        return _message_kind(base)
    raise TypeError(f"{where}: {hint!r} cannot be sent")


def _union_kind(arguments: tuple[Any, ...], where: str) -> _Kind:
    rest = [argument for argument in arguments if argument is not type(None)]
    kinds = [_kind(argument, where) for argument in rest]
    admitted: frozenset[type] = frozenset[type]().union(*(kind[0] for kind in kinds))
    if len(rest) < len(arguments):
        admitted |= {type(None)}
    if all(kind[1] is None and kind[2] is None for kind in kinds):
        return admitted, None, None
    if len(rest) != 1:
        raise TypeError(f"{where}: only X | None, or unions of plain types, can be sent")
    _, pack, unpack = kinds[0]
    return (
        admitted,
        pack and (lambda value: None if value is None else pack(value)),
        unpack and (lambda value: None if value is None else unpack(value)),
    )


def _checked(kind: _Kind, where: str) -> Callable[[Any], Any]:
    admitted, _, unpack = kind

    def take(value: Any) -> Any:
        if type(value) not in admitted:
            raise WireError(f"{where} has an invalid value: {_short(value)}")
        return value if unpack is None else unpack(value)

    return take


def _tuple_kind(arguments: tuple[Any, ...], where: str) -> _Kind:
    if len(arguments) == 2 and arguments[1] is Ellipsis:
        kind = _kind(arguments[0], where)
        admitted, pack, unpack = kind
        take = _checked(kind, where)

        def unpack_all(values: list[Any]) -> tuple[Any, ...]:
            if not admitted.issuperset(map(type, values)):
                return tuple(map(take, values))  # raises the error
            return tuple(values if unpack is None else map(unpack, values))

        packer = list if pack is None else (lambda values: [*map(pack, values)])
        return frozenset({list}), packer, unpack_all
    kinds = [_kind(argument, where) for argument in arguments]
    takes = [_checked(kind, where) for kind in kinds]
    admitted_each, packs, unpacks = zip(*kinds, strict=True)
    is_plain = not any(packs + unpacks)

    def pack_each(values: tuple[Any, ...]) -> list[Any]:
        return [value if pack is None else pack(value) for value, pack in zip(values, packs, strict=True)]

    def unpack_each(values: list[Any]) -> tuple[Any, ...]:
        if len(values) != len(takes):
            raise WireError(f"{where} has {len(values)} values, not {len(takes)}")
        if is_plain and all(map(contains, admitted_each, map(type, values))):
            return tuple(values)
        return tuple([take(value) for value, take in zip(values, takes, strict=True)])

    return frozenset({list}), list if is_plain else pack_each, unpack_each


def _dict_kind(arguments: tuple[Any, ...], where: str) -> _Kind:
    take_key = _checked(_kind(arguments[0], where), where)
    kind = _kind(arguments[1], where)
    take = _checked(kind, where)
    pack = kind[1]
    return (
        frozenset({dict}),
        None if pack is None else (lambda values: {key: pack(value) for key, value in values.items()}),
        lambda values: {take_key(key): take(value) for key, value in values.items()},
    )


class _EnumMembers(dict[object, enum.Enum]):
    """The members of an enum by their values."""

    def __init__(self, hint: type[enum.Enum]) -> None:
        super().__init__({member.value: member for member in hint})
        self._name = hint.__name__

    def __missing__(self, value: object) -> NoReturn:
        raise WireError(f"{_short(value)} is not a {self._name}")


def _enum_kind(hint: type[enum.Enum]) -> _Kind:
    members = _EnumMembers(hint)
    return frozenset(map(type, members)), attrgetter("_value_"), members.__getitem__


def _message_kind(base: type[Message]) -> _Kind:
    if base is Message or "WIRE" not in base.__dict__:
        return frozenset({list}), to_wire, from_wire
    codec = _codecs.get(base) or _codec(base)
    return frozenset({list}), codec.encode_fields, codec.decode


def _short(value: object) -> str:
    """Describe a value of any size in a few words."""
    if isinstance(value, str | bytes):
        return repr(value) if len(value) <= 40 else f"{value[:40]!r}..."
    if isinstance(value, list | dict):
        return f"{type(value).__name__} of {len(value)}"
    return repr(value)
