"""The triggers of a cluster, and the syntax of `trinamo dev --trigger`.

    orders=http://127.0.0.1:9000/          a table and the URL that events are posted to
    orders=src/app.handler                 a table and a handler, which the command line finds
    triggers.json                          an object or a list of them, with the members of CreateEventSourceMapping:
                                           {"Table": "orders", "Function": "http://…", "BatchSize": 10, …,
                                            "OnFailure": "http://…"}

Triggers of the command line belong to the cluster and stay when it is reset. Triggers that were added later are removed.
"""

import math
import re
from collections.abc import Awaitable, Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.base.log import Logger
from trinamo.base.nesting import load_json
from trinamo.base.text import decode_text, printable
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.triggers.call_hold import Caller, CallHold, Selects, any_caller, current_caller
from trinamo.server.triggers.checkpoints import Checkpoints
from trinamo.server.triggers.consumer import Consumer
from trinamo.server.triggers.declarations import Source
from trinamo.server.triggers.discards import DiscardedRecords
from trinamo.server.triggers.draining import ADVANCE_RISK, COPY_RISK, drain, too_old_at
from trinamo.server.triggers.functions import Function, LocalHandler, name_of, python_function, url_function
from trinamo.server.triggers.invoker import Statistics
from trinamo.server.triggers.local_handlers import LocalHandlers
from trinamo.server.triggers.shard_reader import TriggerContext
from trinamo.server.triggers.trigger import Trigger, consumer_of
from trinamo.triggers import BadMapping, EventSourceMapping, StartingPosition, failure_url, read_mapping
from trinamo.triggers.members import SCHEMES

Handler = Callable[..., Any] | str
"""A function `handler(event)` or `handler(event, context)`, sync or async; or a URL."""

Around = Callable[[Handler, Callable[[], Awaitable[Any]]], Awaitable[Any]]
"""Gets a trigger's handler and what calls it with a batch, and returns the reply. A reply that the trigger ignores is None."""

_log = Logger("trinamo.node")

CATCH_UP_MAX_S: Final = 10.0  # a handler's process may have to start
ADVANCE_WAIT_MAX_S: Final = 2.0  # a test may block its own function, to let records expire
HANDLER: Final = re.compile(r"(?!.*://)(.*[/\\])?([\w-]+\.)+[^\W\d]\w*")
"""A handler on the command line: FOLDER/MODULE.FUNCTION, where the folder is optional."""
_LOGIN: Final = re.compile(r"https?://[^/?#]*@")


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

    def __attrs_post_init__(self) -> None:
        _refuse_login(self.url, self.on_failure)

    @property
    def function_name(self) -> str:
        return name_of(self.url) if self.handler is None else self.handler.name

    @property
    def group(self) -> str:
        """What it shares with the other triggers of its table and function."""
        return " ".join(filter(None, (self.unnumbered or self.effective_name, self.region, self.account)))

    @property
    def effective_name(self) -> str:
        return self.name or _default_name(self.table, self.function_name)


def _refuse_login(*handlers: Handler | None) -> None:
    for handler in handlers:
        if isinstance(handler, str) and _LOGIN.match(handler):
            raise BadMapping(
                "a trigger's URL has a login, which cannot be sent: remove it, or pass a token in the query"
            )


def _default_name(table: str, handler: Handler) -> str:
    return f"{table}-{name_of(handler)}"


class Triggers:
    """Runs all triggers of a cluster."""

    def __init__(self, context: TriggerContext, handlers: LocalHandlers | None = None) -> None:
        self._context = context
        self._handlers = handlers
        self._nursery: trio.Nursery | None = None
        self._all: list[Trigger] = []
        self._permanent: set[str] = set()  # names of the triggers that outlast a reset
        self._local: dict[tuple[LocalHandler, str | None, str | None], Function] = {}
        """By handler, account and Region, so that the triggers of all tests share one process."""
        self._places: dict[Trigger, dict[str, str]] = {}
        """Also has the separate triggers. The values are the account, Region and handler, if a trigger has them."""
        self._callers: dict[Trigger, Caller] = {}
        self._in_process: set[Trigger] = set()  # those whose function is a Python callable
        self._giving_way: dict[Trigger, Handler] = {}
        self._catching_up: list[Caller | None] = []  # those whose function waits in `catch_up`
        self.hold = CallHold(context.clock)
        self.around: Around | None = None
        """Makes the calls of all functions, for chaos."""

    def __repr__(self) -> str:
        return f"<Triggers {[trigger.name for trigger in self._all]}>"

    @property
    def is_idle(self) -> bool:
        """Whether all triggers only wait for new records."""
        return all(trigger.is_idle for trigger in self._places)

    @property
    def has_started(self) -> bool:
        """Whether this process runs triggers. With `--processes`, only one does so if the command line has any."""
        return self._nursery is not None

    def consumers(self) -> list[Consumer]:
        """Return the triggers that are not stopped."""
        found = (consumer_of(each, at.get("account"), at.get("region")) for each, at in self._places.items())
        return [each for each in found if each is not None]

    async def run(self, specs: Sequence[TriggerSpec] = ()) -> None:
        """Run the triggers of `specs` and those that are added later, until cancelled."""
        async with trio.open_nursery() as nursery:
            self._nursery = nursery
            self._local.clear()  # their processes have ended with an earlier nursery
            for spec in specs:
                name = spec.effective_name
                source, unnumbered = Source(spec.table, spec.account, spec.region), spec.unnumbered or name
                self._context.checkpoints.declare(name, spec.mapping, spec.group, unnumbered, source)
            for spec in specs:
                self._permanent.add(self._add_declared(spec, nursery).name)
            await trio.sleep_forever()

    def _add_declared(self, spec: TriggerSpec, nursery: trio.Nursery) -> Trigger:
        settings = spec.mapping, spec.on_failure, spec.name, spec.region, spec.account
        if spec.handler is None:
            return self.add(spec.table, spec.url, *settings)
        assert self._handlers is not None
        if (key := (spec.handler, spec.account, spec.region)) not in self._local:
            self._local[key] = self._handlers.function(*key, nursery)
        trigger = self.add(spec.table, spec.function_name, *settings, function=self._local[key])
        self._places[trigger]["handler"] = printable(str(spec.handler))
        return trigger

    def add_for_test(self, spec: TriggerSpec, handler: Callable[..., Any] | None) -> Trigger:
        """Start a trigger of a template for later writes. It outlasts resets until it is removed.

        A `handler` runs in this process, in place of the spec's.
        """
        assert self._nursery is not None
        spec = attrs.evolve(
            spec, mapping=attrs.evolve(spec.mapping, starting_position=StartingPosition.LATEST)
        )
        self._context.checkpoints.forget_all(spec.effective_name)
        if handler is None:
            trigger = self._add_declared(spec, self._nursery)
        else:
            trigger = self.add(spec.table, handler, spec.mapping, None, spec.name, spec.region)
        self._permanent.add(trigger.name)
        return trigger

    async def wait_positioned(self) -> None:
        """Return when each trigger that starts at LATEST is certain to read all later writes."""
        latest = [each for each in self._all if each.mapping.starting_position is StartingPosition.LATEST]
        async with trio.open_nursery() as nursery:
            for trigger in latest:
                nursery.start_soon(trigger.wait_positioned)

    def find(self, name: str) -> Trigger | None:
        return next((each for each in self._all if each.name == name), None)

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
        gives_way: bool = False,
    ) -> Trigger:
        """Start a trigger. With a `function`, the handler is only its name.

        Raises `BadMapping` if there is one with the same name, unless that one `gives_way`.
        """
        _refuse_login(handler, on_failure)
        if isinstance(handler, str) and name_of(handler) != handler:
            self._context.checkpoints.hide(handler, name_of(handler))
        name = name or _default_name(table, handler)
        if (rival := self.find(name)) in self._giving_way:
            if self._giving_way[rival] != handler:  # this handler has not had the earlier records
                self._context.checkpoints.forget_all(name)
            self.remove(rival)
        elif rival is not None:
            raise BadMapping(f"a trigger named {name} already exists; choose another name")
        spec = TriggerSpec(table, "", mapping, None, name, region, account)
        caller, checkpoints = Caller(name, account), self._context.checkpoints
        wrapped = self._wrap(handler, function or function_of(handler), mapping)
        trigger = self._make(spec, wrapped, on_failure, caller, checkpoints)
        if gives_way:
            self._giving_way[trigger] = handler
        if callable(handler):
            self._in_process.add(trigger)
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

    def start_separate(
        self, spec: TriggerSpec, function: Function, caller: Caller, nursery: trio.Nursery
    ) -> Trigger:
        """Start a trigger of a sandbox. It has its own name space and checkpoints, and the caller must `remove` it."""
        wrapped = self._wrap(spec.url or spec.effective_name, function, spec.mapping)
        trigger = self._make(spec, wrapped, spec.on_failure, caller, Checkpoints())
        self._start(trigger, spec.account, spec.region, nursery)
        return trigger

    def _make(
        self,
        spec: TriggerSpec,
        function: Function,
        on_failure: Handler | None,
        caller: Caller,
        checkpoints: Checkpoints,
    ) -> Trigger:
        def held(function: Function) -> Function:
            return lambda event, request_id: self.hold.call(partial(function, event, request_id), caller)

        context = attrs.evolve(
            self._context,
            ask=partial(self._context.ask, region=spec.region, account=spec.account),
            table_id_of=partial(self._context.table_id_of, region=spec.region, account=spec.account),
            checkpoints=checkpoints,
            is_held=partial(self.hold.holds, caller),
        )
        destination = None if on_failure is None else held(function_of(on_failure))
        trigger = Trigger(spec.effective_name, spec.table, spec.mapping, held(function), destination, context)
        self._callers[trigger] = caller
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

    def _wrap(self, handler: Handler, function: Function, mapping: EventSourceMapping) -> Function:
        async def reply_to_trigger(event: dict[str, Any], request_id: str) -> Any:
            reply = await function(event, request_id)
            return reply if mapping.report_failures else None

        def call(event: dict[str, Any], request_id: str) -> Awaitable[Any]:
            if self.around is None:
                return function(event, request_id)
            return self.around(handler, partial(reply_to_trigger, event, request_id))

        return call

    def remove(self, trigger: Trigger) -> None:
        """Stop a trigger. A new one with the same name continues where it stopped."""
        trigger.stop()
        if trigger in self._all:
            self._permanent.discard(trigger.name)
        self._all = [each for each in self._all if each is not trigger]
        self._places.pop(trigger, None)
        self._callers.pop(trigger, None)
        self._in_process.discard(trigger)
        self._giving_way.pop(trigger, None)

    def set_counts(self, trigger: Trigger, statistics: Statistics, discarded: list[DiscardedRecords]) -> None:
        """Let a new trigger continue the counts of an earlier one."""
        trigger._continue_from(statistics, discarded)

    def stop(self) -> None:
        """Call no more functions. The records of calls in progress count as not processed."""
        for trigger in self._places:
            trigger.stop()

    async def begin_hold(self, id_: str, selects: Selects, *, interrupts_added: bool) -> bool:
        """Hold the selected calls, and wait for the running ones. Return False if there is nothing to hold."""
        if not any(map(selects, self._callers.values())) and not self.hold.is_running(selects):
            return False
        for trigger in self._added() if interrupts_added else []:
            # This ends a coroutine at once. A function with a URL would run on, and nobody could wait for it.
            if trigger in self._in_process:
                trigger._interrupt()
        await self.hold.begin(id_, selects)
        return True

    def end_hold(self, id_: str) -> None:
        """Drop the batches of the streams that were removed meanwhile, and let the other calls proceed."""
        for trigger, caller in self._callers.items():
            if self.hold.holds(caller):
                trigger._leave_removed_stream()
        self.hold.end(id_)

    def reread(self, table_id: str) -> None:
        """Let the triggers of a table read their unprocessed records again, because a reset has removed some."""
        for trigger in self._places:
            trigger._reread(table_id)

    async def catch_up(self, selects: Selects = any_caller) -> None:
        """Let the selected triggers process the changes so far, but wait at most `CATCH_UP_MAX_S`.

        A function that calls this waits neither for its own trigger, nor for one that may be waiting for it here.
        """
        own = current_caller.get()
        skipped = [] if own is None else [own, *self._catching_up]
        chosen = [each for each, caller in self._callers.items() if selects(caller) and caller not in skipped]
        self._catching_up.append(own)
        try:
            await drain(dict.fromkeys(chosen, math.inf), self._context.clock, CATCH_UP_MAX_S, COPY_RISK)
        finally:
            self._catching_up.remove(own)

    async def prepare_advance(self, seconds: float | None) -> None:
        """Let the triggers process the records that would be too old after `seconds`. None stands for all records."""
        chosen = dict.fromkeys(self._places, math.inf)
        if seconds is not None:
            chosen = {each: too_old_at(each.mapping, self._context.wall() + seconds) for each in chosen}
        limit_s = CATCH_UP_MAX_S if self._permanent else ADVANCE_WAIT_MAX_S
        await drain(chosen, self._context.clock, limit_s, ADVANCE_RISK)

    def _added(self) -> list[Trigger]:
        return [each for each in self._all if each.name not in self._permanent]

    def reset(self) -> None:
        """Remove the triggers that were added later, and all checkpoints and discarded records, because all tables were removed."""
        for trigger in self._added():
            self.remove(trigger)
        self._context.checkpoints.clear()
        for trigger in self._all:
            trigger._invoker.discards.clear()

    def operate(
        self, name: str, account: str | None, verb: str, event_id: str | None, begins: bool
    ) -> dict[str, Any] | None:
        """Begin a request of `routes`, or only look at its `outcome`. Returns None if the trigger is not in this process."""
        for trigger, place in self._places.items():
            if (trigger.name, place.get("account")) == (name, account):
                return {"outcome": _outcome(trigger, verb, event_id, begins=begins)}
        return None

    def show(self) -> list[dict[str, Any]]:
        """Return all triggers as JSON."""
        return [trigger.show() | place for trigger, place in self._places.items()]


def _outcome(trigger: Trigger, verb: str, event_id: str | None, *, begins: bool) -> dict[str, Any] | None:
    if verb in ("discarded", "replay") and trigger._is_starting():
        return None
    if verb == "discarded":
        return {"discarded": [each.show() for each in trigger.discarded]}
    if verb == "replay":
        try:
            replay = trigger._begin_replay() if begins or trigger._replay is None else trigger._replay
        except RuntimeError as error:
            raise BadControlRequest(str(error)) from None
        return replay.show() if replay.ended.is_set() else None
    if begins:
        trigger._invoker.blockages.begin(event_id)
    return trigger._invoker.blockages.outcome(event_id)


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
        tree = load_json(decode_text(path.read_bytes()))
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
