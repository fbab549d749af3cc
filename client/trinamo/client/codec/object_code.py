"""Finds the fields that a class's code for whole objects uses, such as `__post_init__` or a computed field. Pure.

An update of such a field must show the changed item to the class, which costs a read. So it pays to know the others.
The bytecode of a function shows its fields if the object appears only as `self.name`. A function that passes the object on,
or calls one of its methods, counts as using and changing every field.
"""

import dis
import itertools
from collections.abc import Collection
from typing import Any, Final

import attrs


@attrs.frozen
class ObjectCode:
    """The names of the `fields` that the code uses, and of those that it may have `assigned`."""

    fields: frozenset[str]
    assigned: frozenset[str]
    derives: bool
    """Whether it may compute a stored value. Otherwise it only accepts or rejects an object."""
    serialized: frozenset[str] = frozenset()
    """The fields whose serializers use the object."""
    sources: frozenset[str] = frozenset()
    """The fields that a function names while it visibly computes another one."""


NO_CODE: Final = ObjectCode(frozenset(), frozenset(), False)


class CodeReader:
    """Adds up what the functions of one class do."""

    def __init__(self, fields: Collection[str]) -> None:
        self._all = frozenset(fields)
        self._used: set[str] = set()
        self._assigned: set[str] = set()
        self._serialized: set[str] = set()
        self._sources: set[str] = set()
        self._computes = False

    def read(self, function: Any, *, of: str | None = None, computes: bool = False) -> None:
        """Take a function whose first argument is the object, or None for code that cannot be read.

        `of` names the field whose value is another argument. With `computes`, the function's result is stored.
        """
        found = _uses(function, 0)
        used, assigned = found or (self._all, self._all)
        if found is not None:
            self._sources.update(name for name in used - {of} if computes or (assigned & self._all) - {name})
        if not used <= self._all:
            used = assigned = self._all
        if used:
            self._used.update(used, [] if of is None else [of])
            self._assigned.update(assigned)
            self._computes |= computes
            self._serialized.update([of] if of is not None and computes else [])

    def result(self) -> ObjectCode:
        return ObjectCode(
            fields=frozenset(self._used),
            assigned=frozenset(self._assigned),
            derives=self._computes or bool(self._assigned),
            serialized=frozenset(self._serialized),
            sources=frozenset(self._sources),
        )


def uses_no_fields(validator: Any) -> bool:
    """Return whether a pydantic validator leaves the other fields in its `ValidationInfo` alone."""
    found = _uses(validator, -1)
    return found is not None and "data" not in found[0]


def _uses(function: Any, position: int) -> tuple[frozenset[str], frozenset[str]] | None:
    """Return the attributes of an argument that a function uses and those that it assigns, or None if they are unknown."""
    code = getattr(function, "__code__", None)
    if code is None or not code.co_argcount or {"super", "locals", "vars"} & set(code.co_names):
        return None
    argument = code.co_varnames[: code.co_argcount][position]
    if argument in code.co_cellvars:  # an inner function uses it
        return None
    used, assigned = set(), set()
    for instruction, following in itertools.pairwise(dis.get_instructions(code)):
        if "LOAD_FAST" not in instruction.opname:
            continue
        *earlier, last = instruction.argval if isinstance(instruction.argval, tuple) else [instruction.argval]
        if argument in earlier:  # one instruction may load two variables
            return None
        if last != argument or following.opname == "RETURN_VALUE":
            continue
        if following.opname not in ("LOAD_ATTR", "STORE_ATTR"):
            return None
        used.add(following.argval)
        if following.opname == "STORE_ATTR":
            assigned.add(following.argval)
    return frozenset(used), frozenset(assigned)
