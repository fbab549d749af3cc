"""What a simulated test sees: its `sim`, and the callers that `sim.together` returns."""

import inspect
from collections.abc import Awaitable, Callable, Generator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Self, Unpack

from trinamo.testing.routing.environment import SIMULATED_URL

if TYPE_CHECKING:
    from trinamo.triggers import EventSourceMapping, Settings


class SimulatedCaller:
    """How one function of `sim.together` has ended."""

    def __init__(self, name: str) -> None:
        self.name = name
        """Its letter in the timeline."""
        self.result: Any = None
        """What the function has returned. None if it has raised an error or was killed."""
        self.killed = False
        """Whether the simulation has killed it. Its last request may have taken effect."""
        self.confirmed = False
        """Whether it was not killed, has raised nothing, and its SDK has never given up on a DynamoDB request."""
        self._error: BaseException | None = None
        self._is_error_seen = False

    def __repr__(self) -> str:
        ending = f"returned {self.result!r}" if self._error is None else f"raised {self._error!r}"
        return f"<caller {self.name} {'was killed' if self.killed else ending}>"

    @property
    def error(self) -> BaseException | None:
        """What the function has raised. An unread error fails the undisturbed run, and an unread programming error fails any run."""
        self._is_error_seen = True
        return self._error


class SimulatedCallers(list[SimulatedCaller]):
    """An async test may await it, although all callers have ended."""

    @property
    def confirmed(self) -> list[SimulatedCaller]:
        """The callers that are `confirmed`. The others may have done all, some or none of their writes."""
        return [each for each in self if each.confirmed]

    def __await__(self) -> Generator[None, None, Self]:
        yield from ()
        return self


class SimulatedTrigger:
    """What the handler of `sim.trigger` has done so far."""

    def __init__(self, name: str) -> None:
        self.name = name
        """Its letter in the timeline."""
        self.calls = 0
        """The number of calls of the handler, including retries."""
        self.discarded: list[dict[str, Any]] = []
        """The records that have exceeded `retries` or `record_age`."""
        self._errors: list[BaseException] = []
        self._are_errors_seen = False

    def __repr__(self) -> str:
        return f"<trigger {self.name} calls={self.calls} errors={len(self._errors)}>"

    @property
    def errors(self) -> list[BaseException]:
        """What the handler has raised. A programming error fails the test unless the test reads this list."""
        self._are_errors_seen = True
        return list(self._errors)


class TriggerDeclaration(NamedTuple):
    """The arguments of `sim.trigger`."""

    table: str
    handler: Callable[..., Any]
    mapping: "EventSourceMapping"
    on_failure: Callable[..., Any] | None
    region: str | None
    is_of_settings: bool = False
    """Whether every test gets it, even one that is about other tables."""


class Simulation:
    """The argument `sim` of a test with `simulate`. It is also a target for `trinamo.client.connect`."""

    url = SIMULATED_URL
    """An endpoint for code that needs one. Requests for any other endpoint reach the simulated cluster too."""

    def __init__(
        self,
        run_callers: Callable[[Sequence[Callable[[], Any]]], Sequence[SimulatedCaller]],
        send: Callable[[str, bytes, str], Awaitable[tuple[int, bytes] | None]],
        add_trigger: Callable[[TriggerDeclaration], SimulatedTrigger] | None = None,
    ) -> None:
        self.functions: dict[str, SimulatedTrigger] = {}
        """The triggers of the setting `dynamodb_functions`, by names such as "orders-Totals"."""
        self._add_trigger = add_trigger
        self._run_callers = run_callers
        self._send = send

    def __repr__(self) -> str:
        return "<Simulation>"

    def together(self, *functions: Callable[[], Any]) -> SimulatedCallers:
        """Run the functions concurrently, with faults. Each is a plain function or a coroutine function without arguments.

        Returns one caller for each function, when all have ended, their requests have arrived and all triggers have caught up.
        """
        __tracebackhide__ = True
        if not functions:
            raise TypeError("sim.together needs at least one function")
        for each in filter(inspect.iscoroutine, functions):
            each.close()  # Python would also warn that it was never awaited
        for function in functions:
            _check_function(function)
        return SimulatedCallers(self._run_callers(functions))

    def trigger(
        self,
        table: str,
        handler: Callable[..., Any],
        *,
        on_failure: Callable[..., Any] | None = None,
        region: str | None = None,
        **settings: "Unpack[Settings]",
    ) -> SimulatedTrigger:
        """Call `handler(event)` or `handler(event, context)` with the table's later stream records, as Lambda does.

        The handler is a caller with faults. After an error or a kill, it gets its batch again. The settings are those of a
        cluster's `trigger`. Raises `BadMapping` for an invalid setting, or if the table or its stream is missing.
        """
        __tracebackhide__ = True
        from trinamo.triggers import Settings, mapping_of

        if not isinstance(table, str):
            raise TypeError(f"sim.trigger takes the name of a table, not a {type(table).__name__}")
        _check_handler(handler)
        if on_failure is not None:
            _check_handler(on_failure)
        known = Settings.__annotations__
        if unknown := [name for name in settings if name not in known]:
            raise TypeError(f"sim.trigger has no setting {unknown[0]}; it has {', '.join(known)}")
        assert self._add_trigger is not None, "simulate has created this object"
        settings.setdefault("starting_position", "LATEST")
        return self._add_trigger(
            TriggerDeclaration(table, handler, mapping_of(**settings), on_failure, region)
        )

    async def call(
        self, operation: str, body: bytes, *, key: str = "", region: str = ""
    ) -> tuple[int, bytes] | None:
        """Perform an operation, for `trinamo.client`. Return the status and the body, or None if the response is lost."""
        return await self._send(operation, body, region)


def _check_handler(handler: object) -> None:
    __tracebackhide__ = True
    if not callable(handler):
        raise TypeError(f"sim.trigger takes a Python function, not a {type(handler).__name__}")
    if inspect.isgeneratorfunction(handler) or inspect.isasyncgenfunction(handler):
        raise TypeError("sim.trigger cannot run a generator function, because a call does not run its body")


def _check_function(function: object) -> None:
    __tracebackhide__ = True
    if not callable(function):
        hint = "*functions" if isinstance(function, list | tuple) else "worker, functools.partial(worker, 1)"
        raise TypeError(
            f"sim.together takes functions, not a {type(function).__name__}: sim.together({hint})"
        )
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError("sim.together cannot run a generator function, because a call does not run its body")
    try:
        inspect.signature(function, follow_wrapped=False).bind()
    except TypeError as error:
        raise TypeError(
            f"sim.together calls its functions without arguments, so use functools.partial: {error}"
        ) from None
    except ValueError:  # a builtin may have no signature
        pass
