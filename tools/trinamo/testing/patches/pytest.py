"""The private names of pytest: its fixtures, and what it takes to run a test again."""

import inspect
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from types import FunctionType
from typing import Any

import pytest

from trinamo.testing.patches.private_names import FIXTURES, OPTIONS, RERUNS
from trinamo.testing.patches.support import checked, replace, require


def fixture_definitions(item: Any) -> Mapping[str, Sequence[Any]] | None:
    """Return the definitions of a test's fixtures by name, the nearest last. Return None if it can have no fixtures."""
    require(FIXTURES, pytest.UsageError)
    return item._fixtureinfo.name2fixturedefs if hasattr(item, "_fixtureinfo") else None


def fixture_arguments(item: Any) -> Sequence[str]:
    """Return the fixtures that a test names as its arguments."""
    return tuple(item._fixtureinfo.argnames)


def ungrouped_options(config: Any) -> dict[str, int | None]:
    """Return the options that conftest.py declares with `parser.addoption`, each with its maximum number of values, if any."""
    require(OPTIONS, pytest.UsageError)
    return {
        name: _values_max(config, option)
        for option in config._parser._anonymous.options
        for name in option.names()
    }


def _values_max(config: Any, option: Any) -> int | None:
    match option.attrs().get("nargs"):
        case "+" | "*":
            return None
        case int(count):
            return count
    # Without a number in `nargs`, a Boolean option is a flag, and any other takes one value.
    return 0 if isinstance(config.getoption(option.dest, None), bool) else 1


def is_class_setup(fixturedef: Any) -> bool:
    """Whether it is the fixture in which pytest calls `setUpClass` or `setup_class`."""
    return str(fixturedef.argname).startswith(("_unittest_setUpClass_fixture", "_xunit_setup_class_fixture"))


@contextmanager
def watched_fixture_requests(on_request: Callable[[pytest.FixtureRequest, str], None]) -> Iterator[None]:
    """Call a function after each `getfixturevalue`, with the name of the fixture."""
    original = pytest.FixtureRequest.getfixturevalue

    @replace(pytest.FixtureRequest, "getfixturevalue")
    def getfixturevalue(request: pytest.FixtureRequest, argname: str) -> Any:
        __tracebackhide__ = True
        value = original(request, argname)
        on_request(request, argname)
        return value

    try:
        yield
    finally:
        pytest.FixtureRequest.getfixturevalue = original  # type: ignore[method-assign]  # it undoes the patch


def fixtures_of_plugin(plugin: object) -> dict[str, object]:
    """Return a plugin's fixtures by name. Since pytest 8.4, a fixture is an object and not a marked function."""
    found = {}
    for name, member in getattr(plugin, "__dict__", {}).items():
        if type(member) is FunctionType or type(member).__name__ == "FixtureFunctionDefinition":
            marker = vars(member).get("_fixture_function_marker") or vars(member).get(
                "_pytestfixturefunction"
            )
            if marker is not None:
                found[marker.name or name] = member
    return found


def check_reruns(item: Any) -> None:
    """Raise `pytest.UsageError` if pytest lacks a name that the functions below use."""
    require(RERUNS, pytest.UsageError)
    with checked("pytest", RERUNS.effect, pytest.UsageError):  # a plugin may have its own class of tests
        _ = item._initrequest, item._request, item._report_sections


def run_phase(item: Any, when: Any, hooks: Any, **arguments: Any) -> None:
    """Run the setup, call or teardown of a test. Meanwhile pytest calls `hooks` in place of the plugins' hooks for that test."""
    from _pytest import runner

    # pytest gets the hooks of a test from this method. An attribute of the instance hides the method until it is deleted.
    item.session.gethookproxy = lambda _: hooks
    try:
        runner.call_and_report(item, when, **arguments)
    finally:
        del item.session.gethookproxy


def prepare_fixtures(item: Any, *, is_rerun: bool) -> None:
    """Give a test a new request for its fixtures, as pytest does before the setup."""
    # `_request` is False after a teardown (`release_fixtures`).
    if is_rerun or not item._request:
        item._initrequest()


def set_up_fixture(item: Any, name: str) -> None:
    """Set up one fixture of a test. A fixture that is still set up keeps its value."""
    __tracebackhide__ = True
    item.funcargs[name] = item._request.getfixturevalue(name)


def finish_fixture(fixturedef: Any, request: pytest.FixtureRequest) -> None:
    """Tear down one fixture, even if its setup was interrupted. pytest skips the finalizers of a fixture without a cached result."""
    __tracebackhide__ = True
    # A cached result has the value, the key of the cache and the error. Any such tuple makes `finish` run the finalizers.
    fixturedef.cached_result = fixturedef.cached_result or (None, None, None)
    fixturedef.finish(request)


def tear_down_fixtures(item: Any, nextitem: Any) -> None:
    """Tear down the fixtures that the next test does not share, without calling hooks."""
    item.session._setupstate.teardown_exact(nextitem)


def release_fixtures(item: Any) -> None:
    """Drop a test's references to the values of its fixtures, as pytest does after the teardown."""
    item._request, item.funcargs = False, None


def forget_run(item: Any, function: Any) -> None:
    """Remove what a run has left in a test. `function` is the test's function as it was collected."""
    forget_subtests(item)
    item._report_sections.clear()
    vars(item).pop("_excinfo", None)  # the errors that a unittest test has collected
    if inspect.ismethod(function):  # without these two, pytest creates a new instance of the test's class
        vars(item).pop("_instance", None)
        item._obj = None
    else:
        item.obj = function  # plugins for async tests wrap it


def forget_subtests(item: Any) -> None:
    """Forget the failed subtests of a test's earlier run. Otherwise pytest would fail the test for them."""
    key = getattr(sys.modules.get("_pytest.subtests"), "failed_subtests_key", None)
    if key is not None:
        item.config.stash.get(key, {}).pop(getattr(item, "id", item.nodeid), None)


def remove_from_progress(item: Any) -> None:
    """Count a test as not yet reported. Older versions of pytest would otherwise show 100 % too early."""
    reporter = item.config.pluginmanager.get_plugin("terminalreporter")
    getattr(reporter, "_progress_nodeids_reported", set[str]()).discard(item.nodeid)
