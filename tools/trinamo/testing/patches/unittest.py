"""The private names of `unittest`, of `unittest.mock` and of its backport, `mock`."""

from collections.abc import Callable
from typing import Any, Final

MOCK_MODULES: Final = ("unittest.mock", "mock.mock")
# A frame of one of these methods means that unittest is preparing or cleaning up a test, and not running its body.
SET_UP_METHODS: Final = frozenset(
    {"setUp", "asyncSetUp", "tearDown", "asyncTearDown", "_callSetUp", "_callTearDown", "_callCleanup"}
)


def method_of(test: Any) -> Any:
    """Return the method that an instance of `TestCase` runs, or None."""
    return getattr(test, test._testMethodName, None)


def has_class_cleanup(test_class: Any, cleanup: Callable[[], object]) -> bool:
    """Whether `addClassCleanup` has registered this function. Each entry has a function, its arguments and its keywords."""
    return (cleanup, (), {}) in test_class._class_cleanups


def cleanups_of(test: Any) -> list[Any]:
    """Return the live list of what `addCleanup` has registered."""
    cleanups: list[Any] = test._cleanups
    return cleanups


def patch_methods(module: Any) -> list[tuple[type, str, str]]:
    """Return each class of patches in a mock module, with the methods that start and stop a patch."""
    return [(module._patch, "__enter__", "__exit__"), (module._patch_dict, "_patch_dict", "_unpatch_dict")]


def name_of_mock(mock: Any) -> str:
    """Return the name that a mock was given, or that of the attribute which it stands for. It is empty if there is none."""
    name = vars(mock).get("_mock_new_name") or vars(mock).get("_mock_name")
    return name if type(name) is str else ""


def parents_of_mock(mock: Any) -> list[Any]:
    """Return the mocks of which this one is an attribute or a result, the nearest first."""
    parent = vars(mock).get("_mock_new_parent")
    return [] if parent is None else [parent, *parents_of_mock(parent)]
