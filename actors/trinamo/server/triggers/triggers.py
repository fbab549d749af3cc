"""The triggers of a cluster, and the syntax of `trinamo dev --trigger`.

    orders=http://127.0.0.1:9000/          a table and the URL that events are posted to
    orders=src/app.handler                 a table and a handler, which the command line finds
    triggers.json                          an object or a list of them, with the members of CreateEventSourceMapping:
                                           {"Table": "orders", "Function": "http://…", "BatchSize": 10, …,
                                            "OnFailure": "http://…"}

Triggers of the command line belong to the cluster and stay when it is reset. Triggers that were added later are removed.
"""

import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.base.log import Logger
from trinamo.base.text import decode_text, printable
from trinamo.server.triggers.call_hold import CallHold
from trinamo.server.triggers.checkpoints import Checkpoints
from trinamo.server.triggers.functions import Function, LocalHandler, name_of, python_function, url_function
from trinamo.server.triggers.local_handlers import LocalHandlers
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.trigger import Trigger
from trinamo.triggers import BadMapping, EventSourceMapping, StartingPosition, failure_url, read_mapping
from trinamo.triggers.members import SCHEMES
from trinamo.world import move_on_at

Handler = Callable[..., Any] | str
"""A function `handler(event)` or `handler(event, context)`, sync or async; or a URL."""

Around = Callable[[Handler, Callable[[], Awaitable[Any]]], Awaitable[Any]]
"""Gets a trigger's handler and what calls it with a batch, and returns the reply."""

_log = Logger("trinamo.node")

CATCH_UP_MAX_S: Final = 2.0
HANDLER: Final = re.compile(r"(?!.*://)(.*[/\\])?([\w-]+\.)+[^\W\d]\w*")
"""A handler on the command line: FOLDER/MODULE.FUNCTION, where the folder is optional."""


def function_of(handler: Handler) -> Function:
    """Return the function that calls a handler."""
    return url_function(handler) if isinstance(handler, str) else python_function(handler)


@attrs.frozen
class TriggerSpec:
    """A trigger of the command line."""

    table: str
    url: str
    mapping: EventSourceMapping = EventSourceMapping()
    on_failure: str | None = None
    name: str | None = None
    region: str | None = None
    account: str | None = None
    """The account of the table, if a stack names one."""
    unnumbered: str | None = attrs.field(default=None, eq=False)
    """Its name before `with_unique_names`."""
    handler: LocalHandler | None = None
    """The handler to run, in place of a URL."""

    @property
    def function_name(self) -> str:
        return self.url if self.handler is None else self.handler.name

    @property
    def group(self) -> str:
        """What it shares with the other triggers of its table and function."""
        return " ".join(filter(None, (self.unnumbered or self.effective_name, self.region, self.account)))

    @property
    def effective_name(self) -> str:
        return self.name or _default_name(self.table, self.function_name)


def _default_name(table: str, handler: Handler) -> str:
    return f"{table}-{name_of(handler)}"


class Triggers:
    """Runs all triggers of a cluster."""

    def __init__(self, context: TriggerContext, handlers: LocalHandlers | None = None) -> None:
        self._context = context
        self._handlers = handlers
        self._nursery: trio.Nursery | None = None
        self._all: list[Trigger] = []
        self._permanent: set[str] = set()  # names of the triggers of the command line
        self._places: dict[Trigger, dict[str, str]] = {}
        """Also has the separate triggers. The values are the account, Region and handler, if a trigger has them."""
        self.hold = CallHold(context.clock)
        self.around: Around | None = None
        """Makes the calls of all functions, for chaos."""

    def __repr__(self) -> str:
        return f"<Triggers {[trigger.name for trigger in self._all]}>"

    @property
    def is_idle(self) -> bool:
        """Whether all triggers only wait for new records."""
        return all(trigger.is_idle for trigger in self._places)

    async def run(self, specs: Sequence[TriggerSpec] = ()) -> None:
        """Run the triggers of `specs` and those that are added later, until cancelled."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            for spec in specs:
                name = spec.effective_name
                self._context.checkpoints.declare(name, spec.mapping, spec.group, spec.unnumbered or name)
            for spec in specs:
                self._permanent.add(self._add_declared(spec, nursery).name)
            await trio.sleep_forever()

    def _add_declared(self, spec: TriggerSpec, nursery: trio.Nursery) -> Trigger:
        settings = spec.mapping, spec.on_failure, spec.name, spec.region, spec.account
        if spec.handler is None:
            return self.add(spec.table, spec.url, *settings)
        assert self._handlers is not None
        function = self._handlers.function(spec.handler, spec.account, spec.region, nursery)
        trigger = self.add(spec.table, spec.function_name, *settings, function=function)
        self._places[trigger]["handler"] = printable(str(spec.handler))
        return trigger

    async def wait_positioned(self) -> None:
        """Return when each trigger that starts at LATEST is certain to read all later writes."""
        latest = [each for each in self._all if each.mapping.starting_position is StartingPosition.LATEST]
        async with trio.open_nursery() as nursery:
            for trigger in latest:
                nursery.start_soon(trigger.wait_positioned)

    def add(
        self,
        table: str,
        handler: Handler,
        mapping: EventSourceMapping,
        on_failure: Handler | None = None,
        name: str | None = None,
        region: str | None = None,
        account: str | None = None,
        *,
        function: Function | None = None,
    ) -> Trigger:
        """Start a trigger. With a `function`, the handler is only its name. Raises `BadMapping` if there is one with the same name."""
        name = name or _default_name(table, handler)
        if any(trigger.name == name for trigger in self._all):
            raise BadMapping(f"a trigger named {name} already exists; choose another name")
        destination = None if on_failure is None else function_of(on_failure)
        context = attrs.evolve(self._context, ask=partial(self._context.ask, region=region, account=account))
        trigger = Trigger(
            name, table, mapping, self._wrap(handler, function or function_of(handler)), destination, context
        )
        self._all.append(trigger)
        assert self._nursery is not None
        if mapping.ignored:
            _log.warning(
                "trigger's settings have no effect", trigger=name, members=", ".join(mapping.ignored)
            )
        if not mapping.enabled:
            _log.warning("trigger is not enabled", trigger=name)
        self._start(trigger, account, region, self._nursery)
        return trigger

    def start_separate(self, spec: TriggerSpec, function: Function, nursery: trio.Nursery) -> Trigger:
        """Start a trigger of a sandbox. It has its own name space and checkpoints, and the caller must `remove` it."""
        ask = partial(self._context.ask, region=spec.region, account=spec.account)
        context = attrs.evolve(self._context, ask=ask, checkpoints=Checkpoints())
        destination = None if spec.on_failure is None else function_of(spec.on_failure)
        wrapped = self._wrap(spec.url or spec.effective_name, function)
        trigger = Trigger(spec.effective_name, spec.table, spec.mapping, wrapped, destination, context)
        self._start(trigger, spec.account, spec.region, nursery)
        return trigger

    def _start(
        self, trigger: Trigger, account: str | None, region: str | None, nursery: trio.Nursery
    ) -> None:
        place = {"account": account, "region": region}
        self._places[trigger] = {field: value for field, value in place.items() if value}
        if trigger.mapping.enabled:
            nursery.start_soon(trigger.run)
        else:
            trigger.stop()  # so that nobody waits for it

    def _wrap(self, handler: Handler, function: Function) -> Function:
        def call(event: dict[str, Any], request_id: str) -> Awaitable[Any]:
            deliver = partial(function, event, request_id)
            return self.hold.call(deliver if self.around is None else partial(self.around, handler, deliver))

        return call

    def remove(self, trigger: Trigger) -> None:
        """Stop a trigger. A new one with the same name continues where it stopped."""
        trigger.stop()
        self._all = [each for each in self._all if each is not trigger]
        self._places.pop(trigger, None)

    async def catch_up(self) -> None:
        """Let the triggers process the changes so far, but wait at most `CATCH_UP_MAX_S`."""

        async def wait() -> None:
            for trigger in list(self._places):
                with suppress(Exception):  # of a function that keeps failing; the trigger has reported it
                    await trigger.caught_up()

        clock = self._context.clock
        if not await move_on_at(clock, clock.monotonic() + CATCH_UP_MAX_S, wait):
            _log.warning("stopped waiting for triggers; they may miss stream records", limit_s=CATCH_UP_MAX_S)

    def reset(self) -> None:
        """Remove the triggers that were added later, and all checkpoints, because all tables were removed."""
        for trigger in self._all:
            if trigger.name not in self._permanent:
                self.remove(trigger)
        self._context.checkpoints.clear()

    def show(self) -> list[dict[str, Any]]:
        """Return all triggers as JSON."""
        return [trigger.show() | place for trigger, place in self._places.items()]


# The command line


def with_unique_names(specs: Sequence[TriggerSpec]) -> Iterator[TriggerSpec]:
    """Number the repeated names. A function may have several mappings for a table, with other filters."""
    taken = set[str]()
    for spec in specs:
        name = spec.effective_name
        unique, number = name, 1
        while unique in taken:
            number += 1
            unique = f"{name}-{number}"
        taken.add(unique)
        numbered = spec.name if unique == name else unique
        yield attrs.evolve(spec, name=numbered, unnumbered=spec.unnumbered or name)


def read_trigger(text: str) -> list[TriggerSpec]:
    """Parse the value of a `--trigger` option. Raises `BadMapping` with one line."""
    table, equals, url = text.partition("=")
    if equals and url.startswith(SCHEMES):
        return [TriggerSpec(table, url)]
    if equals and "://" in url:
        raise BadMapping(f"{url} is not an HTTP URL")
    path = Path(text)
    try:
        tree = orjson.loads(decode_text(path.read_bytes()))
    except FileNotFoundError:
        raise BadMapping(
            f"{text} is neither TABLE=URL nor a file; for a Python or Node.js handler, write TABLE=MODULE.FUNCTION"
        ) from None
    except orjson.JSONDecodeError as error:
        raise BadMapping(
            f"{text}:{error.lineno}: this is not JSON: {error.msg}; for the triggers of a template, give --init and --function"
        ) from None
    except (OSError, ValueError) as error:
        raise BadMapping(f"{text}: {error}") from None
    try:
        return [_spec(each) for each in (tree if isinstance(tree, list) else [tree])]
    except BadMapping as error:
        raise BadMapping(f"{text}: {error}") from None


def _spec(given: Any) -> TriggerSpec:
    if not isinstance(given, dict):
        raise BadMapping("a trigger must be an object")
    for name in ("Table", "Function", "OnFailure", "EventSourceArn", "FunctionName"):
        if name in given and not isinstance(given[name], str):
            raise BadMapping(f"{name} must be a string")
    table = given.get("Table") or given.get("EventSourceArn", "").partition(":table/")[2].partition("/")[0]
    url = given.get("Function") or given.get("FunctionName", "")
    if not table or not url.startswith(SCHEMES):
        raise BadMapping("a trigger needs a Table, and a Function that is an HTTP URL")
    return TriggerSpec(table, url, read_mapping(given), failure_url(given))
