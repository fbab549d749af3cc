"""Shows each new `AssertionError` to a listener, so that a failed assertion is noticed even if the code catches it.

A tracer would displace coverage and debuggers, and `sys.monitoring` would report every exception. So the type gets another `__init__`.
That alone has no effect on a type in C, because CPython calls the function in the type's `tp_init` slot. So the slot also gets
the function that a class in Python has there, which looks up `__init__`.
"""

import ctypes
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any, Final

from trinamo.testing.patches.interpreter import Patches

Listener = Callable[[BaseException, FrameType], None]
"""Gets an error, and the frame that creates it."""

_PY_TP_INIT: Final = 60  # in the stable ABI
# The places of tp_init and tp_vectorcall, in words after the header of a PyTypeObject.
_INIT, _VECTORCALL = 35, 48


class _WithInit:
    """Its `tp_init` is the function with which CPython looks up `__init__`."""

    def __init__(self) -> None: ...


def _init_of(kind: type) -> int:
    """Return the address in a type's `tp_init` slot."""
    get_slot = ctypes.PYFUNCTYPE(ctypes.c_void_p, ctypes.py_object, ctypes.c_int)
    return int(get_slot(("PyType_GetSlot", ctypes.pythonapi))(kind, _PY_TP_INIT))


@contextmanager
def assertions_to(listen: Listener) -> Iterator[None]:
    """Call `listen` for each new assertion error in this block, also for `pytest.fail`. It needs `interpreter.is_patchable`."""

    def initialize(original: Any, error: BaseException, *arguments: Any, **named: Any) -> None:
        original(error, *arguments, **named)
        listen(error, sys._getframe(2))  # skip the frame that `Patches.wrap` adds

    def install(patches: Patches) -> None:
        patches.wrap(AssertionError, "__init__", initialize)
        if (pytest := sys.modules.get("pytest")) is not None:
            patches.wrap(pytest.fail.Exception, "__init__", initialize)

    # View the type object as an array of pointers. The assertion then checks `_INIT` against the official API.
    slots = (ctypes.c_void_p * (_VECTORCALL + 1)).from_address(id(AssertionError) + object.__basicsize__)
    before = slots[_INIT], slots[_VECTORCALL]
    assert before[0] == _init_of(AssertionError), "types have another layout in this version of Python"
    with Patches(install).applied():
        try:
            # The vectorcall of an exception would skip `tp_init`.
            slots[_INIT], slots[_VECTORCALL] = _init_of(_WithInit), None
            yield
        finally:
            slots[_INIT], slots[_VECTORCALL] = before
