"""Reads Amazon Ion, as text or binary: a sequence of structs, or of lists of them.

Sets are lists with an annotation such as `$dynamodb_SS`.
"""

import base64
import itertools
from collections.abc import Callable, Iterator, Mapping
from typing import IO, Any, Final

from trinamo.formats.errors import InvalidFile, MissingExtra
from trinamo.formats.ion_binary import BINARY_ION, checked_binary
from trinamo.formats.ion_limits import BadIon
from trinamo.formats.ion_text import checked_text
from trinamo.formats.streams import LINE_SIZE_MAX, joined, peek, pieces_of
from trinamo.model.values.items import AttributeValue, Item

_TEXT_SIZE_MAX: Final = 2 << 20  # of one string or blob; the library's default is less than an item can hold
_SETS: Final = {"$dynamodb_SS": "SS", "$dynamodb_NS": "NS", "$dynamodb_BS": "BS"}


def read_structs(
    file: IO[bytes], name: str, decode: Callable[[IO[bytes]], Iterator[str]], size_max: int = LINE_SIZE_MAX
) -> Iterator[Item]:
    """Yield the structs of a file in DynamoDB JSON. `decode` reads text, and `size_max` bounds a value. Raises `InvalidFile`."""
    try:
        from amazon.ion import simpleion
        from amazon.ion.exceptions import IonException
    except ImportError:
        raise MissingExtra(f"{name} is Ion, which needs an extra: pip install 'trinamo[ion]'") from None

    head, file = peek(file)
    if head.startswith(BINARY_ION):
        pieces = checked_binary(pieces_of(file), size_max)
    else:
        pieces = map(str.encode, checked_text(decode(file), size_max))
    source = _Source(pieces, name, size_max)
    number = 1
    try:
        values = simpleion.load(
            joined(source), single_value=False, parse_eagerly=False, text_buffer_size_limit=_TEXT_SIZE_MAX
        )
        for value in values:
            source.size = 0
            if not isinstance(value, Mapping):
                raise ValueError("an item must be a struct")
            yield _item(value)
            number += 1
    except (IonException, ValueError, ArithmeticError) as error:
        source.raise_error(number)
        cause = f"this is not valid DynamoDB Ion: {str(error).strip()}"
        raise InvalidFile(f"{name}, item {number}: {cause}") from None
    source.raise_error(number)


class _Source:
    """The bytes of a file. They end at an error, which is kept, because the library's C code would lose it."""

    def __init__(self, pieces: Iterator[bytes], name: str, size_max: int) -> None:
        self.size = 0  # since the last value
        self._pieces = pieces
        self._name = name
        self._size_max = size_max
        self._error: BaseException | None = None

    def __iter__(self) -> Iterator[bytes]:
        try:
            for piece in itertools.takewhile(lambda _: self.size <= self._size_max, self._pieces):
                self.size += len(piece)
                yield piece
        except (Exception, KeyboardInterrupt) as error:  # noqa: BLE001 - `raise_error` raises it again
            self._error = error

    def raise_error(self, number: int) -> None:
        if isinstance(self._error, BadIon):
            raise InvalidFile(f"{self._name}, item {number}: {self._error}")
        if self._error is not None:
            raise self._error
        if self.size > self._size_max:
            raise InvalidFile(f"{self._name}: more than {self._size_max >> 20} MB in one Ion value")


def _item(struct: Any) -> Item:
    item: Item = {}
    for name, written in struct.items():
        value = _value(written, name)
        if item.setdefault(_known(name), value) != value:
            raise ValueError(f"a struct has two different values for {name}")
    return item


def _known(symbol: str | None) -> str:
    if symbol is None:
        raise ValueError("a symbol has no text")
    return symbol


def _value(value: Any, name: str) -> AttributeValue:
    if type(value).__name__ == "IonPyNull":  # also `null.string` and the like
        return {"NULL": True}
    match kind := value.ion_type.name:
        case "STRING":
            return {"S": str(value)}
        case "SYMBOL":
            return {"S": _known(value.text)}
        case "DECIMAL" | "INT" | "FLOAT":
            return {"N": str(value)}
        case "BOOL":
            return {"BOOL": bool(value)}
        case "BLOB" | "CLOB":
            return {"B": base64.b64encode(value).decode()}
        case "STRUCT":
            return {"M": _item(value)}
        case "LIST":
            return _list(value, name)
    raise ValueError(f"{name} is a {kind.lower()}, for which DynamoDB has no type")


def _list(value: Any, name: str) -> AttributeValue:
    elements = [_value(each, name) for each in value]
    for annotation in value.ion_annotations:
        if code := _SETS.get(annotation.text):
            if not all(code[0] in each for each in elements):
                raise ValueError(f"the set {name} has an element that is not of type {code[0]}")
            return {code: [each[code[0]] for each in elements]}
    return {"L": elements}
