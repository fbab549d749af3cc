"""One run of a test. The driver is a Trio task beside the simulated nodes, and gives turns to the threads of the world.

run the ready threads -> take their requests -> wait for a response or a timer, or skip the idle time -> repeat
"""

import math
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

import attrs
import trio

from trinamo.server.init.tables import InitialTable
from trinamo.sim.logs import logs_to
from trinamo.sim.world.clock import EPOCH
from trinamo.sim.world.deterministic import VirtualClock
from trinamo.sim.world.trace import Trace
from trinamo.testing.callers.lines import ProjectFiles
from trinamo.testing.patches.assertions import assertions_to
from trinamo.testing.simulation.assertions import FailedAssertions
from trinamo.testing.simulation.choices import Choices
from trinamo.testing.simulation.cluster import SETTLE_S, RunCluster
from trinamo.testing.simulation.delivery import Delivery
from trinamo.testing.simulation.options import SimulationOptions
from trinamo.testing.simulation.plans import LateStart, RunPlan, caller_name
from trinamo.testing.simulation.records import TEST, Attempt, RunRecord, TimelineEvent
from trinamo.testing.simulation.routing import Port, routed_to
from trinamo.testing.simulation.sim import SimulatedCaller, Simulation
from trinamo.testing.simulation.timers import Timers
from trinamo.testing.simulation.virtual import Promise, SimulationStopped, Strand, VirtualWorld, current_owner
from trinamo.world.scheduling import seeded_scheduler

REQUESTS_MAX: Final = 10_000  # of one run
PATIENCE_S: Final = 3_600.0
PATIENCE_REQUESTS: Final = 1_000
"""A run with faults is endless if it exceeds ten times the undisturbed run by both of these."""

_STEP_MIN_S: Final = 1e-6
_INTERRUPTIONS: Final = frozenset({"Exit", "KeyboardInterrupt", "SkipTest", "Skipped", "XFailed"})
"""The names of the exceptions with which a test ends the search. pytest may not be installed."""

WithSim = Callable[[Simulation], Callable[[], Any]]
"""Returns the test function with all its arguments."""


class WrongTables(ValueError):
    """The declared tables cannot be read or created."""


@attrs.define(eq=False)
class Scenario:
    """What all runs of a test have in common."""

    with_sim: WithSim
    tables: Sequence[InitialTable]
    region: str
    account: str | None
    options: SimulationOptions
    files: ProjectFiles
    source: str
    """The file of the test function."""
    usual: tuple[float, int] | None = None
    """The seconds and the requests of the first run without faults."""


@attrs.define(eq=False)
class _Member:
    """A function of `sim.together`."""

    caller: SimulatedCaller
    function: Callable[[], Any]
    strand: Strand | None = None
    has_ended: bool = False


@attrs.frozen(eq=False)
class _Gathering:
    """One call of `sim.together`."""

    members: Sequence[_Member]
    done: Promise


def run_once(scenario: Scenario, choices: Choices) -> RunRecord:
    """Raises `WrongTables`, and the exceptions with which a test is skipped or interrupted."""
    __tracebackhide__ = True
    record = RunRecord(RunPlan(seed=choices.seed))
    try:
        with logs_to(Trace(), lambda _: None), seeded_scheduler(str(choices.seed)):
            # At any other point, Ctrl-C could leave a thread or a node's task waiting forever.
            trio.run(
                _run,
                scenario,
                choices,
                record,
                clock=VirtualClock(),
                restrict_keyboard_interrupt_to_checkpoints=True,
            )
    except BaseExceptionGroup as group:  # of the nursery
        causes = list(_leaves(group))
        raise causes[0] if len(causes) == 1 else group from None
    if record.error is not None and _interrupts(record.error):
        raise record.error
    return record


async def _run(scenario: Scenario, choices: Choices, record: RunRecord) -> None:
    cluster = RunCluster(choices.seed, scenario.options.nodes, scenario.account)
    async with trio.open_nursery() as nursery:
        try:
            await cluster.start(nursery, scenario.tables, scenario.region)
        except ValueError as error:
            raise WrongTables(f"tables of simulate: {error}") from None
        await _Driver(scenario, choices, record, cluster, nursery).run()
        nursery.cancel_scope.cancel()


class _Driver:
    def __init__(
        self,
        scenario: Scenario,
        choices: Choices,
        record: RunRecord,
        cluster: RunCluster,
        nursery: trio.Nursery,
    ) -> None:
        self._scenario = scenario
        self._choices = choices
        self._record = record
        self._cluster = cluster
        self._world = VirtualWorld(choices.seed, EPOCH)
        self._timers = Timers()
        self._assertions = FailedAssertions(scenario.files, scenario.source)
        self._delivery = Delivery(
            cluster, nursery, self._timers, record, scenario.options, choices, self._kill, self._wake
        )
        self._sent: deque[tuple[Attempt, Promise]] = deque()
        self._members: dict[str, _Member] = {}
        self._gatherings: list[_Gathering] = []
        self._thread_errors = 0
        self._is_woken = False
        self._waiting = trio.CancelScope()

    async def run(self) -> None:
        port = Port(self._scenario.files, lambda attempt, promise: self._sent.append((attempt, promise)))
        sim = Simulation(self._together, port.send_async)
        with routed_to(port), self._world as world, assertions_to(self._assertions.add):
            world.advance_to(self._cluster.now())
            test = world.spawn(TEST, self._scenario.with_sim(sim))
            try:
                await self._drive(test)
            except SimulationStopped as stopped:
                self._record.error = stopped.with_traceback(None)
            if self._record.error is None or isinstance(self._record.error, SimulationStopped):
                self._find_swallowed_assertion()
            if self._record.error is None:
                self._judge(test)
        if not self._record.plan.faults and self._scenario.usual is None:
            self._scenario.usual = self._cluster.now(), len(self._record.attempts)

    async def _drive(self, test: Strand) -> None:
        while True:
            self._is_woken = False
            self._world.advance_to(self._cluster.now())
            self._timers.fire(self._cluster.now())
            self._world.run_ready()
            self._note_endings()
            if test.is_done or self._record.error is not None:
                return
            self._take_requests()
            self._end_gatherings()
            if not self._is_woken:
                await self._pass_time()

    def _wake(self) -> None:
        self._is_woken = True
        self._waiting.cancel()

    async def _pass_time(self) -> None:
        cluster, of_world = self._cluster, self._world.next_deadline()
        deadline = min(math.inf if of_world is None else of_world, self._timers.next_deadline)
        seconds = max(deadline - cluster.now(), 0.0) + _STEP_MIN_S
        if not self._delivery.in_progress:
            if deadline == math.inf:
                raise SimulationStopped(f"deadlock: every thread waits\n{self._world.describe_blocked()}")
            if cluster.quiet_at <= trio.current_time():
                await cluster.skip_toward(cluster.now() + seconds)
                return
            seconds = min(seconds, cluster.quiet_at - trio.current_time() + _STEP_MIN_S)
        with trio.move_on_after(seconds) as self._waiting:
            await trio.sleep_forever()

    # -- requests ---------------------------------------------------------------------------------------------

    def _take_requests(self) -> None:
        while self._sent:
            attempt, promise = self._sent.popleft()
            member = self._members.get(attempt.caller)
            is_running = member is not None and not member.has_ended
            if member is not None and member.caller.killed:
                continue  # another thread of the caller has sent it in the same instant
            attempt.may_be_disturbed = member is not None and self._has_running_peer(member)
            self._delivery.send(attempt, promise.resolve, can_kill=is_running)
        if self._is_endless():
            raise SimulationStopped(
                f"the run does not end: it has sent {len(self._record.attempts):,} requests in "
                f"{self._cluster.now():,.0f} s of virtual time\n{self._world.describe_blocked()}"
            )

    def _has_running_peer(self, member: _Member) -> bool:
        """A thread that a caller has left behind is disturbed only until all callers of its call have ended."""
        own = (each.members for each in self._gatherings if member in each.members)
        return any(not peer.has_ended for members in own for peer in members)

    def _is_endless(self) -> bool:
        requests, usual = len(self._record.attempts), self._scenario.usual
        if requests > REQUESTS_MAX:
            return True
        if usual is None or not self._record.plan.faults:
            return False
        is_long = self._cluster.now() > 10 * usual[0] + PATIENCE_S
        return is_long and requests > 10 * usual[1] + PATIENCE_REQUESTS

    # -- callers ----------------------------------------------------------------------------------------------

    def _together(self, functions: Sequence[Callable[[], Any]]) -> Sequence[SimulatedCaller]:
        """Runs in the test's thread, during its turn."""
        __tracebackhide__ = True
        if current_owner() != TEST:
            raise RuntimeError("only the test function can call sim.together; a caller can start threads")
        names = [caller_name(len(self._members) + at) for at in range(len(functions))]
        members = [_Member(SimulatedCaller(name), each) for name, each in zip(names, functions, strict=True)]
        gathering = _Gathering(members, Promise("waits in sim.together"))
        self._members.update(zip(names, members, strict=True))
        self._record.callers += names
        self._gatherings.append(gathering)
        # Indexes get the writes of the test's set-up first.
        begin = self._world.now + SETTLE_S
        for member in members:
            late_ms, plan = self._choices.start_ms(member.caller.name), self._record.plan
            if late_ms:
                self._record.plan = plan._replace(
                    starts=(*plan.starts, LateStart(member.caller.name, late_ms))
                )
            self._timers.add(member, begin + late_ms / 1000, partial(self._start, member))
        gathering.done.wait()
        return [member.caller for member in members]

    def _start(self, member: _Member) -> None:
        member.strand = self._world.spawn(member.caller.name, member.function)

    def _kill(self, name: str) -> None:
        self._world.kill(name)
        member = self._members[name]
        member.has_ended = member.caller.killed = True
        self._wake()

    def _note_endings(self) -> None:
        for name, member in self._members.items():
            if member.strand is not None and member.strand.is_done and not member.has_ended:
                result, error = member.strand.result, member.strand.error
                member.has_ended, member.caller.result, member.caller._error = True, result, error
                self._note_ending(name, f"returns {_shown(result)}" if error is None else None, error)
        for each in self._world.thread_errors[self._thread_errors :]:
            self._note_ending(each.owner, f"a thread or task raises {_shown(each.error)}", each.error)
        self._thread_errors = len(self._world.thread_errors)

    def _note_ending(self, name: str, text: str | None, error: BaseException | None) -> None:
        self._record.events.append(
            TimelineEvent(self._cluster.now(), name, text or f"raises {_shown(error)}")
        )
        fatal = next((each for each in _leaves(error) if _is_assertion(each) or _interrupts(each)), None)
        if fatal is not None and self._record.error is None:
            self._record.error = fatal
            self._record.remark = f"An assertion has failed in caller {name}." * (name != TEST)

    def _end_gatherings(self) -> None:
        for gathering in list(self._gatherings):
            if all(member.has_ended for member in gathering.members):
                self._delivery.release_all()
                if not self._delivery.has_unfinished_faults:
                    self._gatherings.remove(gathering)
                    gathering.done.resolve(None)
                    self._wake()

    def _find_swallowed_assertion(self) -> None:
        """It may be the cause of the test's own error, or of a deadlock."""
        if (swallowed := self._assertions.first_swallowed()) is not None:
            name, self._record.error = swallowed
            self._record.remark = f"An assertion has failed in caller {name}, which has caught the error."

    def _judge(self, test: Strand) -> None:
        """In the undisturbed run, an error that nobody has looked at is a mistake. It may be the cause of the test's own error."""
        record = self._record
        callers = [member.caller for member in self._members.values()]
        record.tolerated = [(each.name, each._error) for each in callers if each._error is not None]
        record.tolerated += [(each.thread, each.error) for each in self._world.thread_errors]
        record.unfinished = self._world.describe_blocked()
        unseen = [
            (each._error, f"Caller {each.name} has raised this error, and the test does not read its .error.")
            for each in callers
            if each._error is not None and not each._is_error_seen
        ]
        unseen += [
            (each.error, f"This error has ended a thread or task of {each.owner}.")
            for each in self._world.thread_errors
        ]
        record.error = test.error
        if record.plan != RunPlan() or not unseen:
            return
        if record.error is None:
            record.error, record.remark = unseen[0]
        elif record.error.__context__ is None and record.error is not unseen[0][0]:
            record.error.__context__ = unseen[0][0]


def _leaves(error: BaseException | None) -> Iterator[BaseException]:
    if isinstance(error, BaseExceptionGroup):
        for each in error.exceptions:
            yield from _leaves(each)
    elif error is not None:
        yield error


def _is_assertion(error: BaseException) -> bool:
    """`pytest.fail` and `pytest.raises` raise `Failed`."""
    is_of_pytest = type(error).__name__ == "Failed" and not isinstance(error, Exception)
    return isinstance(error, AssertionError) or is_of_pytest


def _interrupts(error: BaseException) -> bool:
    package = type(error).__module__.partition(".")[0].lstrip("_")
    return package in ("builtins", "pytest", "unittest") and type(error).__name__ in _INTERRUPTIONS


def _shown(value: object) -> str:
    """The repr of other objects could send requests, or contain an address."""
    if isinstance(value, BaseException):
        text = str(value).partition("\n")[0]
        return f"{type(value).__name__}: {text}" if text else type(value).__name__
    is_plain = value is None or type(value) in (bool, int, float, str, bytes, list, tuple, dict)
    try:
        return repr(value) if is_plain or type(value).__module__ == "decimal" else f"a {type(value).__name__}"
    except Exception:  # noqa: BLE001 - of an element
        return f"a {type(value).__name__}"
