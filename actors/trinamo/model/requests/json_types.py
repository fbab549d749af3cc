"""JSON types: the SerializationException of each JSON value that has the wrong type.

Functions named `bind_…` return a valid value, and raise `ApiError` for any other. JSON nulls count as absent, so they
are never passed to these functions.
"""

from binascii import Error as Base64Error
from binascii import a2b_base64
from typing import Any, Final

from trinamo.model.requests.errors import ApiError, Reworded, serialization
from trinamo.model.values.binaries import is_binary

SHAPES: Final = "com.amazonaws.dynamodb.v20120810."
NOT_A_STRUCTURE: Final = "Unexpected value type in payload"
NOT_A_COLLECTION: Final = "Unexpected field type"
UNEXPECTED_STRUCTURE: Final = "Start of structure or map found where not expected"
_TRUTHS: Final = {"true": True, "false": False}


def string_error(raw: Any) -> ApiError:
    """Return the error of a JSON value that is no string."""
    if type(raw) is list:
        return _array_error(raw, "class java.lang.String")
    return scalar_error(raw, "String", "java.lang.String")


def _array_error(raw: list[Any], java_type: str) -> ApiError:
    """Return the error of an array in place of a string or map. The newer wording has no text if it has elements."""
    error = serialization(f"Unrecognized collection type {java_type}")
    return Reworded(error, serialization()) if raw else error


def scalar_error(raw: Any, kind: str, java_class: str) -> ApiError:
    """Return the error of a JSON value that is no scalar of this kind."""
    if type(raw) is list:
        return serialization(f"Unrecognized collection type class {java_class}")
    if type(raw) is dict:
        return serialization(UNEXPECTED_STRUCTURE)
    return serialization(f"{token_of(raw)} cannot be converted to {kind}")


def token_of(raw: Any) -> str:
    """Return the name of a scalar in the service's JSON parser."""
    if raw is True:
        return "TRUE_VALUE"
    if raw is False:
        return "FALSE_VALUE"
    if type(raw) is str:
        return "STRING_VALUE"
    return "NUMBER_VALUE" if type(raw) is int else "DECIMAL_VALUE"


def bind_string(raw: Any) -> str:
    """Return a JSON string."""
    if type(raw) is not str:
        raise string_error(raw)
    return raw


def bind_boolean(raw: Any) -> bool:
    """Return a JSON boolean."""
    if type(raw) is bool:
        return raw
    if type(raw) is str:
        raise serialization("Unexpected token received from parser")
    raise scalar_error(raw, "Boolean", "java.lang.Boolean")


def bind_list(raw: Any) -> list[Any]:
    """Return a JSON array."""
    if type(raw) is dict:
        raise serialization(UNEXPECTED_STRUCTURE)
    if type(raw) is not list:
        raise serialization(NOT_A_COLLECTION)
    return raw


def bind_map(raw: Any, value_class: str) -> dict[str, Any]:
    """Return a JSON object; the error names the Java class of its values."""
    if type(raw) is list:
        raise _array_error(raw, f"java.util.Map<java.lang.String, {value_class}>")
    if type(raw) is not dict:
        raise serialization(NOT_A_COLLECTION)
    return raw


def structure_error(raw: Any, shape: str, *, inside_collection: bool) -> ApiError:
    """Return the error of a JSON value that is no object of this shape."""
    if type(raw) is list:
        return serialization(f"Unrecognized collection type class {SHAPES}{shape}")
    return serialization(NOT_A_STRUCTURE if inside_collection else NOT_A_COLLECTION)


def bind_text(raw: Any) -> str:
    """Return the content of an S or N."""
    if type(raw) is list:
        raise serialization()  # observed: other strings have a text for this
    return bind_string(raw)


def bind_truth(raw: Any) -> bool:
    """Return the content of a BOOL, which may be given as a string."""
    return _TRUTHS[raw] if type(raw) is str and raw in _TRUTHS else bind_boolean(raw)


def bind_blob(raw: Any) -> str:
    """Return a base64 text. Its padding may be left out."""
    if type(raw) is list:
        raise serialization("Unrecognized collection type class java.nio.ByteBuffer")
    if type(raw) is dict:
        raise serialization(UNEXPECTED_STRUCTURE)
    if type(raw) is not str:
        raise serialization("only base-64-encoded strings are convertible to bytes")
    padded = raw if "=" in raw else raw + "=" * (-len(raw) % 4)
    if not is_binary(padded):
        raise serialization(_base64_error(raw))
    return padded


def _base64_error(raw: str) -> str:
    if len(raw) % 4:
        return f"Base64 encoded length is expected a multiple of 4 bytes but found: {len(raw)}"
    try:
        a2b_base64(raw.encode(), strict_mode=True)
    except Base64Error:
        return "Invalid Base64 character"
    return "Invalid last non-pad Base64 character dectected"
