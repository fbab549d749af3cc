"""`simulate`: the decorator that runs a test many times in the simulator."""

import functools
import inspect
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, overload

from trinamo.base.collector import importing
from trinamo.base.libraries import UnsupportedLibrary
from trinamo.testing.patches.private_names import SIMULATION
from trinamo.testing.patches.support import require
from trinamo.testing.shared.options import SIMULATED, SIMULATED_CONFLICTS, SIMULATED_NODES
from trinamo.testing.simulation.options import SimulationOptions, read_options

if TYPE_CHECKING:
    from trinamo.templates import Declared

FaultName = Literal[
    "hold",
    "delay",
    "lost_answer",
    "delayed_retry",
    "throttle",
    "stale_reads",
    "kill",
    "crash",
    "partition",
    "late_response",
    "timeout",
    "drop_reply",
    "fail_before",
    "transaction_conflict",
    "short_pages",
    "late_ttl",
    "pause",
]
Test = Callable[..., Any]


@overload
def simulate(test: Test, /) -> Callable[..., None]: ...


@overload
def simulate(
    *,
    tables: "Iterable[Declared]" = (),
    parameters: Mapping[str, str] | None = None,
    faults: Iterable[FaultName] | None = None,
    runs: int | None = None,
    nodes: int = 1,
    hold_s: float | None = None,
    fixtures: bool | None = None,
    seconds: float | None = None,
    expects: Iterable[type[BaseException] | str] = (),
    transaction_conflicts: bool = False,
    pauses: bool = True,
) -> Callable[[Test], Callable[..., None]]: ...


def simulate(
    test: Test | None = None,
    /,
    *,
    tables: "Iterable[Declared]" = (),
    parameters: Mapping[str, str] | None = None,
    faults: Iterable[FaultName] | None = None,
    runs: int | None = None,
    nodes: int = 1,
    hold_s: float | None = None,
    fixtures: bool | None = None,
    seconds: float | None = None,
    expects: Iterable[type[BaseException] | str] = (),
    transaction_conflicts: bool = False,
    pauses: bool = True,
) -> Any:
    """Run a test many times in virtual time, with faults in the requests of the callers that it passes to `sim.together`.

    The test has a parameter `sim`. It fails with the fewest faults that break it, a timeline and a replay command.

    - `tables`, `parameters`: the tables that each run starts with, as in the `dynamodb` marker.
    - `faults`: the kinds of faults to inject. By default, all.
    - `runs`: the number of runs. By default, the sweep has up to 1,000, and 50 random runs follow. Pauses and other
      orders of stream records add up to a quarter of the limit.
    - `nodes`: 1, or 3 to add crashes and partitions.
    - `hold_s`: the longest time for which a request is held back or a caller is paused. It must be longer than a lease
      to test its expiry. By default it is 40 seconds, which the fault `timeout` adds to the client's read timeout.
    - `fixtures`: whether each run starts with the tables, the clock and the module state that the fixtures have left.
      By default, it does if the test needs a table that a fixture has created or changed.
    - `seconds`: the real time after which the search starts no further run. By default, there is no limit.
    - `expects`: the errors that callers may raise or catch in any run, as exception classes or error codes.
    - `transaction_conflicts`: whether requests that overlap with a transaction on the same item are rejected in every
      run, without a fault.
    - `pauses`: False leaves out the fault `pause`, which stops a caller with all its threads, tasks and timeouts.

    Raises `ValueError` for an invalid argument.
    """
    __tracebackhide__ = True
    try:
        options = read_options(
            tables,
            parameters,
            faults,
            runs,
            nodes,
            hold_s,
            fixtures,
            seconds,
            expects,
            transaction_conflicts,
            pauses,
        )
    except ValueError as error:
        raise error.with_traceback(None) from None
    return functools.partial(_decorated, options) if test is None else _decorated(options, test)


def _decorated(options: SimulationOptions, test: Test) -> Callable[..., None]:
    __tracebackhide__ = True
    if inspect.isclass(test):
        raise TypeError(f"simulate decorates a test function, so put it on the methods of {test.__name__}")
    if not callable(test):
        raise TypeError("simulate takes only keywords: @simulate(tables=[ORDERS])")
    name = getattr(test, "__qualname__", repr(test))
    if inspect.isgeneratorfunction(test) or inspect.isasyncgenfunction(test):
        raise TypeError(f"simulate cannot run {name}, because it is a generator function")
    signature = inspect.signature(test)
    if "sim" not in signature.parameters:
        raise TypeError(f"simulate needs a parameter named sim: def {name.rpartition('.')[2]}(sim)")

    @functools.wraps(test)
    def simulated(*arguments: Any, **named: Any) -> None:
        __tracebackhide__ = True
        require(SIMULATION, UnsupportedLibrary)  # the next import uses these names
        with importing():
            from trinamo.testing.simulation.session import TestCall, run_test

        run_test(
            TestCall(test, arguments, named, functools.partial(_with_sim, test, signature)), name, options
        )

    # pytest takes each parameter for a fixture, so hide `sim` from it. The two marks are for the plugin.
    others = [each for each in signature.parameters.values() if each.name != "sim"]
    vars(simulated).update({"__signature__": signature.replace(parameters=others), SIMULATED: True})
    setattr(simulated, SIMULATED_NODES, options.nodes)
    setattr(simulated, SIMULATED_CONFLICTS, options.transaction_conflicts)
    return simulated


def _with_sim(
    test: Test, signature: inspect.Signature, arguments: Sequence[Any], named: dict[str, Any], sim: object
) -> Callable[[], Any]:
    """Return the test with all its arguments. `sim` goes by position if later arguments do, and otherwise by name."""
    at, parameter = list(signature.parameters).index("sim"), signature.parameters["sim"]
    is_positional = at < len(arguments) and parameter.kind is not parameter.KEYWORD_ONLY
    if is_positional or parameter.kind is parameter.POSITIONAL_ONLY:
        return functools.partial(test, *arguments[:at], sim, *arguments[at:], **named)
    return functools.partial(test, *arguments, **named, sim=sim)
