"""The functions of expressions: where each is allowed, and its number of arguments."""

from typing import Final, Literal, NamedTuple

type Use = Literal["condition", "operand", "argument"]
"""Where a call stands. An argument is an operand of another function."""

_CONDITION: Final[frozenset[Use]] = frozenset({"condition"})
_VALUE: Final[frozenset[Use]] = frozenset({"operand", "argument"})


class Function(NamedTuple):
    """Which expressions may call a function, where a call may stand, and its arguments."""

    expression: Literal["condition", "update"]
    used_as: frozenset[Use]
    arity: int
    takes_path: bool  # the first argument must be a document path


FUNCTIONS: Final = {
    "attribute_exists": Function("condition", _CONDITION, 1, takes_path=True),
    "attribute_not_exists": Function("condition", _CONDITION, 1, takes_path=True),
    "attribute_type": Function("condition", _CONDITION, 2, takes_path=False),
    "begins_with": Function("condition", _CONDITION, 2, takes_path=False),
    "contains": Function("condition", _CONDITION, 2, takes_path=False),
    "size": Function("condition", _VALUE, 1, takes_path=False),
    "if_not_exists": Function("update", _VALUE, 2, takes_path=True),
    "list_append": Function("update", frozenset({"operand"}), 2, takes_path=False),
}
