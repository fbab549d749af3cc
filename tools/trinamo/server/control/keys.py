"""The keys that controls take: in DynamoDB JSON, or with plain values as the client takes them."""

from collections.abc import Callable
from typing import Any, Final

_EXACT_FLOAT_MAX: Final = 2**53  # a larger integer in JSON may arrive as a rounded float


def typed_key(key: Any, rejected: Callable[[str], Exception]) -> Any:
    """Return a key in DynamoDB JSON, or raise `rejected`. Anything but a dict is left to the caller's own checks."""
    if not isinstance(key, dict):
        return key
    return {
        name: value if isinstance(value, dict) else _typed(name, value, rejected)
        for name, value in key.items()
    }


def _typed(name: str, value: object, rejected: Callable[[str], Exception]) -> Any:
    from trinamo.client.values import NotAnAttribute, to_attribute

    advice = f'the key must be in DynamoDB JSON, such as {{"{name}": {{"S": "text"}}}}, or have plain strings and numbers'
    if isinstance(value, float) and abs(value) >= _EXACT_FLOAT_MAX:
        raise rejected(f"the key's number {value} may be rounded: give it in DynamoDB JSON")
    try:
        typed = to_attribute(value, floats=True)
    except NotAnAttribute as error:
        raise rejected(f"{advice}: {error}") from None
    if not typed.keys() <= {"S", "N", "B"}:
        raise rejected(advice)
    return typed
