"""Primary keys: their schema, and byte keys whose order is DynamoDB's.

    key = MD5(enc(partition value)) (16 bytes) | enc(partition value) | enc(sort value)

The hash spreads partition values over the partitions. The value follows it, so that two values with equal hashes have
different keys. The sort value is last, so that a range of sort values is a range of bytes. Without a sort key there is
no last part.

enc preserves order, and no encoding is a proper prefix of another. For each type of key attribute it is:

    S    UTF-8 bytes, each 00 written 00 FF, then 00 00
    B    the bytes, each 00 written 00 FF, then 00 00
    N    `trinamo.model.values.numbers`

Invariants.
1. Keys with equal partition values are ordered as their sort values.
2. The keys of one partition value are exactly those that begin with its `partition_prefix`.
3. The sort values that begin with a string or binary p are exactly those whose encoding begins with escape(p): the
   terminator 00 00 is below every continuation, and bytes are escaped one by one.
4. A partition prefix, a key with one sort value and a key with two are never equal.
"""

from collections.abc import Iterable
from typing import Literal

import attrs

from trinamo.model.requests.errors import ApiError, invalid_parameters, key_mismatch, validation
from trinamo.model.requests.limits import PARTITION_KEY_SIZE_MAX, SORT_KEY_SIZE_MAX
from trinamo.model.values.binaries import binary_size, decode_binary, encode_binary
from trinamo.model.values.items import AttributeValue, Item, type_of
from trinamo.model.values.numbers import decode_number, encode_number
from trinamo.wire import Message

try:  # CPython's own takes half the time of OpenSSL's for a short key
    from _md5 import md5  # type: ignore[import-not-found]  # it has no stub
except ImportError:
    from hashlib import md5

HASH_SIZE = 16
SortOperator = Literal["=", "<", "<=", ">", ">=", "BETWEEN", "begins_with"]

_END = b"\x00\x00"
_ESCAPED_ZERO = b"\x00\xff"


@attrs.frozen
class KeyAttribute(Message):
    """A key attribute and its type: `S`, `N` or `B`."""

    WIRE = "model.key_attribute"
    name: str
    type: str


@attrs.frozen
class KeySchema(Message):
    """The partition key of a table or index and, if it has one, its sort key."""

    WIRE = "model.key_schema"
    partition: KeyAttribute
    sort: KeyAttribute | None = None

    @property
    def attributes(self) -> tuple[KeyAttribute, ...]:
        """The key attributes, partition key first."""
        return (self.partition,) if self.sort is None else (self.partition, self.sort)


def encode_put_key(schema: KeySchema, item: Item) -> bytes:
    """Return the encoded key of an item of PutItem. Raises `ApiError` for an invalid key attribute."""
    partition, sort = schema.partition, schema.sort
    try:
        first = item[partition.name][partition.type]
        second = None if sort is None else item[sort.name][sort.type]
    except KeyError:
        raise _put_error(schema, item) from None
    return _checked_key(schema, first, second)


def encode_key_parameter(schema: KeySchema, key: Item) -> bytes:
    """Return the encoded key of a `Key` parameter. Raises `ApiError` for an invalid one."""
    if len(key) != (1 if schema.sort is None else 2):
        raise key_mismatch()
    return encode_batch_put_key(schema, key)


def encode_batch_put_key(schema: KeySchema, item: Item) -> bytes:
    """Return the encoded key of an item of BatchWriteItem. Raises the same errors as for a `Key` parameter."""
    partition, sort = schema.partition, schema.sort
    try:
        first = item[partition.name][partition.type]
        second = None if sort is None else item[sort.name][sort.type]
    except KeyError:
        raise key_mismatch() from None
    return _checked_key(schema, first, second)


def partition_prefix(attribute: KeyAttribute, value: AttributeValue) -> bytes:
    """Return the beginning of all keys with this partition value, which must have the type of the attribute."""
    encoded = encode_value(attribute.type, value[attribute.type])
    return with_hash(encoded)


def sort_range(
    prefix: bytes, operator: SortOperator, low: AttributeValue, high: AttributeValue | None = None
) -> tuple[bytes, bytes]:
    """Return the range [start, end) of the keys that begin with `prefix` and whose next sort value meets the condition.

    BETWEEN has `low` and `high`, both inclusive; the other operators have only `low`. More sort values may follow in
    the keys.
    """
    if operator == "begins_with":
        code = type_of(low)
        start = prefix + _escape(low[code].encode() if code == "S" else decode_binary(low[code]))
        return start, prefix_end(start)
    at = prefix + encode_typed(low)
    match operator:
        case "=":
            return at, prefix_end(at)
        case "<":
            return prefix, at
        case "<=":
            return prefix, prefix_end(at)
        case ">":
            return prefix_end(at), prefix_end(prefix)
        case ">=":
            return at, prefix_end(prefix)
        case "BETWEEN":
            assert high is not None, "BETWEEN has two bounds"
            return at, prefix_end(prefix + encode_typed(high))


def successor(key: bytes) -> bytes:
    """Return the smallest byte string greater than `key`."""
    return key + b"\x00"


def prefix_end(prefix: bytes) -> bytes:
    """Return the smallest byte string greater than all that begin with `prefix`, which must not consist of FF only."""
    kept = prefix.rstrip(b"\xff")
    assert kept, "no byte string is greater than a prefix of FF"
    return kept[:-1] + bytes((kept[-1] + 1,))


def encode_value(code: str, content: str) -> bytes:
    """Return enc of a key value, given its type and content."""
    if code == "N":
        return encode_number(content)
    encoded = content.encode() if code == "S" else decode_binary(content)
    if 0 in encoded:
        encoded = encoded.replace(b"\x00", _ESCAPED_ZERO)
    return encoded + _END


def decode_value(code: str, encoded: bytes, start: int = 0) -> tuple[AttributeValue, int]:
    """Return the key value at `start` and the position after it."""
    if code == "N":
        text, after = decode_number(encoded, start)
        return {"N": text}, after
    end = _end_of_escaped(encoded, start)
    content = encoded[start:end].replace(_ESCAPED_ZERO, b"\x00")
    return {code: content.decode() if code == "S" else encode_binary(content)}, end + len(_END)


def decode_key(schema: KeySchema, key: bytes) -> Item:
    """Return the key attributes that `encode_put_key` encoded."""
    return decode_attributes(schema.attributes, key)


def decode_attributes(attributes: Iterable[KeyAttribute], key: bytes) -> Item:
    """Return the values of these attributes from a key that consists of the hash and exactly these values."""
    decoded: Item = {}
    after = HASH_SIZE
    for attribute in attributes:
        decoded[attribute.name], after = decode_value(attribute.type, key, after)
    assert after == len(key), "a key ends with its last attribute"
    return decoded


def value_end(code: str, encoded: bytes, start: int) -> int:
    """Return the position after the key value at `start`."""
    if code == "N":
        return decode_number(encoded, start)[1]
    return _end_of_escaped(encoded, start) + len(_END)


def check_key_value(attribute: KeyAttribute, value: AttributeValue) -> None:
    """Check that a key value of valid type is not empty. Raises `ApiError`."""
    if attribute.type != "N" and not value[attribute.type]:
        raise _empty_value_error(attribute)


def _checked_key(schema: KeySchema, first: str, second: str | None) -> bytes:
    partition, sort = schema.partition, schema.sort
    if not first:
        raise _empty_value_error(partition)
    if sort is not None and not second:
        raise _empty_value_error(sort)
    encoded = encode_value(partition.type, first)
    if len(encoded) > PARTITION_KEY_SIZE_MAX and content_size(partition.type, first) > PARTITION_KEY_SIZE_MAX:
        raise partition_key_too_long()
    key: bytes = md5(encoded, usedforsecurity=False).digest() + encoded  # `with_hash`, without a call
    if sort is None or second is None:
        return key
    encoded = encode_value(sort.type, second)
    if len(encoded) > SORT_KEY_SIZE_MAX and content_size(sort.type, second) > SORT_KEY_SIZE_MAX:
        raise sort_key_too_long()
    return key + encoded


def partition_key_too_long() -> ApiError:
    """The value of a partition key has more than 2048 bytes, or several values together."""
    return invalid_parameters("Size of hashkey has exceeded the maximum size limit of2048 bytes")


def partition_keys_too_long() -> ApiError:
    """The values of a partition key with several attributes have more than 2048 bytes together in a Query."""
    return invalid_parameters("Aggregated size of all hash keys has exceeded the size limit of 2048 bytes")


def sort_key_too_long() -> ApiError:
    """The value of a sort key has more than 1024 bytes, or several values together."""
    return invalid_parameters("Aggregated size of all range keys has exceeded the size limit of 1024 bytes")


def content_size(code: str, content: str) -> int:
    """Return the size in bytes of the content of a string or binary key value."""
    return binary_size(content) if code == "B" else len(content.encode())


def _put_error(schema: KeySchema, item: Item) -> ApiError:
    """Return the error of an item with a missing key attribute or, if none is missing, one of the wrong type."""
    for attribute in schema.attributes:
        if attribute.name not in item:
            return invalid_parameters(f"Missing the key {attribute.name} in the item")
    for attribute in schema.attributes:
        if attribute.type not in item[attribute.name]:
            actual = type_of(item[attribute.name])
            return invalid_parameters(
                f"Type mismatch for key {attribute.name} expected: {attribute.type} actual: {actual}"
            )
    raise AssertionError("all key attributes are valid")


def _empty_value_error(attribute: KeyAttribute) -> ApiError:
    kind = "string" if attribute.type == "S" else "binary"
    return validation(
        "One or more parameter values are not valid. The AttributeValue for a key attribute"
        f" cannot contain an empty {kind} value. Key: {attribute.name}"
    )


def encode_typed(value: AttributeValue) -> bytes:
    """Return enc of a key value."""
    [(code, content)] = value.items()
    return encode_value(code, content)


def with_hash(encoded: bytes) -> bytes:
    """Return an encoded partition value after its hash."""
    hashed: bytes = md5(encoded, usedforsecurity=False).digest()
    return hashed + encoded


def _escape(content: bytes) -> bytes:
    return content.replace(b"\x00", _ESCAPED_ZERO) if b"\x00" in content else content


def _end_of_escaped(encoded: bytes, start: int) -> int:
    at = encoded.index(b"\x00", start)
    while encoded[at + 1]:  # 00 FF, an escaped zero
        at = encoded.index(b"\x00", at + 2)
    return at
