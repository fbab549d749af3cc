"""Temporary patches of Python itself, which also reach objects and names that existed before.

A patch of `time.sleep` would miss `from time import sleep`, and a patch of `threading.Lock` would miss a lock that a module
has already made. So a function in C is changed in place, as time-machine does, and a type in C gets other methods.

`redirect` overwrites three pointers of a `PyCFunctionObject`: its definition, its `self` and its vectorcall slot. A call then
becomes `PyObject_Call(wrapper, args, kwargs)`, whose signature is that of a C method with keywords. This is safe because:

1. The layout is checked. Callers of `redirect` first ask `is_patchable`, which requires CPython, the GIL and the expected size
   of the object. Otherwise `simulate` raises an error, and chaos does not skip time.
2. No thread sees half a patch. One assignment writes all pointers, and it holds the GIL throughout.
3. No pointer dangles. The new definition and the new `self` are never freed, because a thread may still be inside a call when
   the patch ends. Each function gets one `_Redirection`, which later patches reuse.
4. The original stays valid. The old `self` keeps its reference, and a copy of the function has the old definition.
5. Each patch is undone. Its undo step is registered before the change, and runs when the last thread leaves `applied`.

For a type in C, only the dictionary changes, and `PyType_Modified` then clears the method cache.

C code that calls the underlying C function, or a type's slot, bypasses a patch. The size check would miss reordered fields,
so run tests/testing/virtual on each new release of CPython.

`BuiltinsOf` finds the functions to redirect, and `raise_in` interrupts another thread.
"""

import ctypes
import functools
import gc
import sys
import sysconfig
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from types import BuiltinFunctionType
from typing import Any, Final

Function = Callable[..., Any]

_MISSING: Final = object()
_FROZEN_BY_PYTHON: Final = 2_000  # Python freezes at most this many objects by itself, without `gc.freeze`
_VARARGS_AND_KEYWORDS: Final = 3  # METH_VARARGS | METH_KEYWORDS
# The fields of a PyCFunctionObject: m_ml, m_self, m_module, m_weakreflist and vectorcall.
_Fields: Final = ctypes.c_void_p * 5


class _MethodDef(ctypes.Structure):
    _fields_ = (
        ("name", ctypes.c_char_p),
        ("function", ctypes.c_void_p),
        ("flags", ctypes.c_int),
        ("doc", ctypes.c_char_p),
    )


def is_patchable() -> bool:
    """Whether this interpreter has the layout that the patches need, and the GIL that makes each of them atomic."""
    if sys.implementation.name != "cpython" or sysconfig.get_config_var("Py_GIL_DISABLED"):
        return False
    return BuiltinFunctionType.__basicsize__ == object.__basicsize__ + ctypes.sizeof(_Fields)


class Patches:
    """The patches that `install` makes. They are in place while any thread is in `applied`."""

    def __init__(self, install: Callable[[Patches], None]) -> None:
        self._install = install
        self._lock = threading.RLock()
        self._users = 0
        self._undo = ExitStack()

    @contextmanager
    def applied(self) -> Iterator[None]:
        try:
            with self._lock:
                self._users += 1
                if self._users == 1:
                    self._install(self)
            yield
        finally:
            with self._lock:
                self._users -= 1
                if self._users == 0:
                    self._undo.close()

    @contextmanager
    def lifted(self) -> Iterator[None]:
        """Remove the patches in this block, and install them again afterward."""
        with self._lock:
            self._undo.close()
            try:
                yield
            finally:
                if self._users:
                    self._install(self)

    def set(self, owner: Any, name: str, value: Any) -> None:
        """Set an attribute of a module or class. If somebody replaces it meanwhile, the replacement stays."""
        before = vars(owner).get(name, _MISSING)

        def undo() -> None:
            if vars(owner).get(name) is value:
                _store(owner, name, before)

        self._undo.callback(undo)
        _store(owner, name, value)

    def wrap(self, owner: Any, name: str, wrapper: Function) -> None:
        """Replace a function or method. `wrapper` gets the original as its first argument."""
        original = getattr(owner, name)

        @functools.wraps(original)
        def replacement(*arguments: Any, **named: Any) -> Any:
            __tracebackhide__ = True
            return wrapper(original, *arguments, **named)

        self.set(owner, name, replacement)

    def redirect(self, builtin: Function, wrapper: Function) -> Function:
        """Make a function in C call `wrapper`, under all its names. Return the original, which is `wrapper`'s first argument."""
        redirection = _redirections.get(id(builtin)) or _Redirection(builtin)
        self._undo.callback(redirection.end)
        redirection.begin(wrapper)
        return redirection.original


def _store(owner: Any, name: str, value: Any) -> None:
    """Set an attribute, or delete it for `_MISSING`. A type in C rejects that, so its dictionary is changed directly."""
    try:
        if value is _MISSING:
            delattr(owner, name)
        else:
            setattr(owner, name, value)
    except TypeError:  # a type in C
        # `vars` returns a read-only proxy. The one object that it refers to is the type's real dictionary.
        (members,) = gc.get_referents(vars(owner))
        before = members.get(name)  # the type's cache refers to it until the type is marked as modified
        if value is _MISSING:
            del members[name]
        else:
            members[name] = value
        _api("PyType_Modified", None, ctypes.py_object)(owner)
        del before


@functools.cache
def _api(name: str, result: Any, *parameters: Any) -> Any:
    """Return a function of CPython's C API, with the given types."""
    return ctypes.PYFUNCTYPE(result, *parameters)((name, ctypes.pythonapi))


class _Redirection:
    """Turns a function in C into `PyObject_Call(self)`. It is never freed, because another thread may be inside a call."""

    def __init__(self, builtin: Function) -> None:
        _redirections[id(builtin)] = self
        self._builtin = builtin
        # In CPython, `id` is the object's address. The fields follow the header that all objects have.
        self._fields = _Fields.from_address(id(builtin) + object.__basicsize__)
        self._before = self._fields[:]
        copy = _api("PyCFunction_NewEx", ctypes.py_object, *[ctypes.c_void_p] * 3)
        self.original: Function = copy(*self._before[:3])
        # This partial is the new `self`. `begin` changes its function in place, so that its address stays valid.
        self._target = functools.partial(self.original)
        call = ctypes.cast(ctypes.pythonapi.PyObject_Call, ctypes.c_void_p)
        self._definition = _MethodDef(builtin.__name__.encode(), call, _VARARGS_AND_KEYWORDS, None)
        # The garbage collector counts the reference in m_self, and the interpreter's exit must not free the others.
        for kept in (self._target, self):
            _api("Py_IncRef", None, ctypes.py_object)(kept)

    def begin(self, wrapper: Function) -> None:
        # A partial adds no frame, so the wrapper finds its caller one frame up.
        self._target.__setstate__((wrapper, (self.original,), None, None))  # type: ignore[attr-defined]  # as pickle does
        self._write(ctypes.addressof(self._definition), id(self._target), None)

    def end(self) -> None:
        self._write(self._before[0], self._before[1], self._before[4])

    def _write(self, definition: int | None, target: int | None, vectorcall: int | None) -> None:
        fields = self._fields
        # No other thread runs within one assignment.
        fields[:] = [definition, target, fields[2], fields[3], vectorcall]


_redirections: dict[int, _Redirection] = {}


class BuiltinsOf:
    """Finds the functions in C that are bound to some modules or classes, such as each stored `datetime.now`.

    The search reads the whole heap, so it is repeated only after an import. A module's functions need only one search.
    """

    def __init__(
        self, owners: tuple[Any, ...], names: frozenset[str], *, searches_once: bool = False
    ) -> None:
        self._searches_once = searches_once
        self._owners = owners
        self._names = names
        self._found: dict[int, tuple[Any, str, Function]] = {}
        self._modules = 0
        """The number of imported modules at the last search."""
        self._frozen = _FROZEN_BY_PYTHON
        """The number of frozen objects that need no search: Python's own, or those that a search has already seen."""

    def find(self) -> list[tuple[Any, str, Function]]:
        """Return the owner, the name and the function. None of them may be redirected at present."""
        if self._modules != len(sys.modules) and not (self._searches_once and self._found):
            self._modules = len(sys.modules)
            for candidate in self._referrers():
                if type(candidate) is BuiltinFunctionType and candidate.__name__ in self._names:
                    is_copy = any(candidate is known.original for known in _redirections.values())
                    if candidate.__self__ in self._owners and not is_copy:
                        self._found[id(candidate)] = candidate.__self__, candidate.__name__, candidate
        return list(self._found.values())

    def _referrers(self) -> list[Any]:
        if gc.get_freeze_count() <= self._frozen:
            return gc.get_referrers(*self._owners)
        gc.unfreeze()  # the search skips frozen objects
        try:
            return gc.get_referrers(*self._owners)
        finally:
            gc.freeze()
            self._frozen = gc.get_freeze_count()


def raise_in(thread: int, error: type[BaseException] | None) -> None:
    """Raise an error in another thread when it next runs Python. That ends a loop, but not a wait. None withdraws it."""
    raised = ctypes.py_object() if error is None else ctypes.py_object(error)
    ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), raised)
