"""Gives turns to the threads of a world, and ends them. Only the driver's thread uses it.

The seed decides which of the ready threads runs next. A turn that takes too much real time stops the run, because its thread
is in an endless loop, or blocked by something that is not simulated.
"""

import math
from random import Random
from typing import Final

from trinamo.testing.patches.interpreter import raise_in
from trinamo.testing.patches.threads import skip_join_at_exit
from trinamo.testing.simulation.virtual.places import is_debugged, is_importing
from trinamo.testing.simulation.virtual.threads import Killed, Run, SimulationStopped, VirtualThread

TURNS_MAX: Final = 100_000  # a few seconds of real time
TURN_MAX_S: Final = 10.0  # real time
IMPORT_FACTOR: Final = 10  # a turn may take so much longer while it imports a module
CHECKS: Final = 20
"""A turn is checked so often in `turn_max_s`. Counting checks instead of seconds keeps a suspended process below the limit."""
INTERRUPTS_MAX: Final = 10  # attempts to end a turn by force
INTERRUPT_S: Final = 0.05
LINES_MAX: Final = 12


class Scheduler:
    def __init__(self, run: Run, turn_max_s: float, turns_max: int) -> None:
        self._run = run
        self._random = Random(f"turns {run.seed}")
        self._turn_max_s = turn_max_s
        self._turns_max = turns_max
        self._turns = 0

    def run_ready(self) -> None:
        """Give turns until no thread is ready. A thread that must stop the run leaves its error in `run.stopped`."""
        run = self._run
        while run.stopped is None and (ready := self._ready()):
            self._turns += 1
            if self._turns > self._turns_max:
                raise SimulationStopped(
                    f"the run does not end: its threads have waited {self._turns_max:,} times "
                    f"in {run.time.now:,.0f} s of virtual time\n{self.describe()}"
                )
            # A killed caller frees its locks before anybody else runs.
            killed = next((each for each in ready if each.is_killed), None)
            self._take_turn(killed or (ready[0] if len(ready) == 1 else self._random.choice(ready)))
        if run.stopped is not None:
            raise run.stopped

    def next_deadline(self) -> float | None:
        threads = (each for each in self._run.threads.values() if not each.is_paused)
        waits = (each.waiting for each in threads if each.waiting is not None)
        deadline = min((wait.deadline for wait in waits), default=math.inf)
        return None if deadline == math.inf else deadline

    def describe(self) -> str:
        lines = []
        for thread in self._run.threads.values():
            if thread.waiting is not None and not (thread.is_idle_worker or thread.is_hidden):
                what = thread.waiting.what
                lines.append(f"  {thread}{thread.place()} {what if isinstance(what, str) else what()}")
        lines = list(dict.fromkeys(lines))
        if len(lines) > LINES_MAX:
            lines[LINES_MAX:] = [f"  and {len(lines) - LINES_MAX} more"]
        return "\n".join(lines)

    def end_all(self) -> None:
        """Kill all threads, and give them turns until they have ended."""
        threads = self._run.threads
        self._run.is_ending = True
        # Ctrl-C may have come during a turn, or just after the last one.
        for thread in list(threads.values()):
            if thread.has_turn:
                thread.give_turn()
                self._interrupt(thread)
            self._forget_if_ended(thread)
        while threads:
            if ready := self._ready():
                self._take_turn(ready[-1])  # the youngest first, because older threads wait for them
            else:
                # All threads are in waits that a kill does not end. Force the youngest out of its wait.
                next(reversed(threads.values())).is_forced = True

    def _ready(self) -> list[VirtualThread]:
        return [each for each in self._run.threads.values() if each.is_ready()]

    def _take_turn(self, thread: VirtualThread) -> None:
        thread.owner.turns += 1
        thread.give_turn()
        checks = 0.0
        while not thread.wait_for_return(self._turn_max_s / CHECKS):
            frame = thread.frame()
            if not is_debugged(frame):
                checks += 1 / IMPORT_FACTOR if is_importing(frame) else 1
            if checks >= CHECKS:
                self._stop_for(thread)
                break
        self._forget_if_ended(thread)

    def _stop_for(self, thread: VirtualThread) -> None:
        self._run.stopped = self._run.stopped or SimulationStopped(
            f"{thread} has not waited for {self._turn_max_s:g} s of real time{thread.place()}. "
            "It is in an endless loop, or is blocked by something that is not simulated. "
            "Other threads run only while it sleeps, sends a request, or waits for a lock, event or queue."
        )
        self._run.is_ending = True
        self._interrupt(thread)

    def _interrupt(self, thread: VirtualThread) -> None:
        """End a turn by force. A thread that is blocked in C gets its `Killed` when that call returns."""
        for _ in range(INTERRUPTS_MAX):
            if thread.wait_for_return(INTERRUPT_S):
                raise_in(thread.real.ident or 0, None)  # withdraws a `Killed` that it has not got yet
                return
            raise_in(thread.real.ident or 0, Killed)
        # Give the thread up, so that the run can end without it.
        thread.is_lost = True

    def _forget_if_ended(self, thread: VirtualThread) -> None:
        if thread.is_lost:
            skip_join_at_exit(thread.real)
        elif thread.is_done:
            thread.real.join(self._turn_max_s)  # so `is_alive` does not depend on the machine
        else:
            return
        del self._run.threads[thread.real]
