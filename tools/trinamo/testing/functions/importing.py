"""Imports Python handlers into the tests' process, where chaos, `simulate`, mocks and coverage reach them.

On Lambda each function has its own modules, so several folders may have an `app.py`, and one module may serve functions with
different variables. Here a function shares the modules that the tests have imported, and gets its own where names clash.
"""

import functools
import importlib
import inspect
import os
import sys
import sysconfig
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from types import ModuleType
from typing import Any, Final

import attrs

from trinamo.server.triggers.functions import LambdaContext, LocalHandler
from trinamo.testing.functions.variables import FunctionVariables

_INSTALLED: Final = frozenset({"site-packages", "dist-packages"})


class BadHandler(Exception):
    """A module lacks its handler. `str(error)` is one line."""


class Importer:
    """Imports the handlers of one run of pytest."""

    def __init__(self) -> None:
        self._imported_with: dict[ModuleType, Mapping[str, str]] = {}
        """The modules that belong to a function, with its variables."""

    def load(self, handler: LocalHandler, variables: FunctionVariables) -> Callable[..., Any]:
        """Return the function that a trigger calls. Raises what the import raises, or `BadHandler`."""
        __tracebackhide__ = True
        name, _, attribute = handler.function.rpartition(".")
        module = self._of_tests(handler.folder.joinpath(*name.split(".")), variables.declared)
        if module is None:
            with self._in_folder(handler.folder, variables.declared), variables.applied():
                module = importlib.import_module(name)
        self._imported_with[module] = variables.declared
        if not callable(function := getattr(module, attribute, None)):
            raise BadHandler(f"{module.__file__} has no function {attribute}")
        if inspect.iscoroutinefunction(function):
            raise BadHandler("Lambda does not await a handler; call asyncio.run in an ordinary function")

        def call(event: dict[str, Any], context: LambdaContext) -> Any:
            own = attrs.evolve(
                context, function_name=handler.function_name, memory_limit_in_mb=handler.memory_mb
            )
            with variables.applied():
                return getattr(module, attribute)(event, own)  # a test may have replaced it

        signature = inspect.signature(call)  # Lambda always passes the context
        functools.update_wrapper(call, function, updated=())  # chaos looks for the handler's source
        vars(call)["__signature__"] = signature
        return call

    def _of_tests(self, stem: Path, variables: Mapping[str, str]) -> ModuleType | None:
        """Return the handler's module if it is imported under any name, so that the tests' patches apply to it."""
        files = {stem.with_name(f"{stem.name}.py").resolve(), (stem / "__init__.py").resolve()}
        names = {each.name for each in files}
        for module in list(sys.modules.values()):
            file = _place_of(module)
            if (
                os.path.basename(file) in names
                and Path(file).resolve() in files
                and self._fits(module, variables)
            ):
                return module
        return None

    def _fits(self, module: ModuleType, variables: Mapping[str, str]) -> bool:
        return self._imported_with.get(module, variables) == variables

    @contextmanager
    def _in_folder(self, folder: Path, variables: Mapping[str, str]) -> Iterator[None]:
        """Let imports find the modules of a folder. The project's other modules of those names are hidden meanwhile."""
        tops = {each.name.removesuffix(".py") for each in folder.iterdir()}

        def of_project() -> dict[str, ModuleType]:
            named = (
                (name, each) for name, each in list(sys.modules.items()) if name.partition(".")[0] in tops
            )
            return {name: each for name, each in named if _is_of_project(_place_of(each))}

        def is_foreign(name: str, module: ModuleType) -> bool:
            own, place = folder.joinpath(*name.split(".")), Path(_place_of(module))
            is_here = own.resolve() in (place.with_suffix("").resolve(), place.parent.resolve())
            return not is_here or not self._fits(module, variables)

        before = of_project()
        # A package is hidden as a whole, because it refers to its modules.
        clashing = {name.partition(".")[0] for name, each in before.items() if is_foreign(name, each)}
        hidden = {name: sys.modules.pop(name) for name in before if name.partition(".")[0] in clashing}
        sys.path.insert(0, str(folder))
        try:
            yield
        finally:
            sys.path.remove(str(folder))
            if str(folder) not in sys.path:
                sys.path.append(str(folder))  # for imports during a call
            for name, module in of_project().items():
                if module is not before.get(name):
                    self._imported_with[module] = variables
                if name.partition(".")[0] in clashing:
                    del sys.modules[name]
            sys.modules.update(hidden)


def _place_of(module: object) -> str:
    """Return a module's file. A namespace package has none, so it gets that of an ordinary one."""
    members = getattr(module, "__dict__", {})  # a lazy module would load for any other attribute
    folders = (os.path.join(each, "__init__.py") for each in members.get("__path__") or ())
    return str(members.get("__file__") or next(folders, ""))


def _is_of_project(file: str) -> bool:
    """An installed package stays, although a built function has its own copy: the plugin has patched its SDK."""
    path = Path(file)
    return (
        bool(file)
        and _INSTALLED.isdisjoint(path.parts)
        and not path.is_relative_to(sysconfig.get_path("stdlib"))
    )
