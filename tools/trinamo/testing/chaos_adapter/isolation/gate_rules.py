"""Decides which contacts pass the gate (docs/design/finding-bugs.md#the-gate). `permits` has a case for each `ContactMaker`.

A reporter's thread may do anything only after the last repeat. With `-x` or `--maxfail`, a confirmed bug is reported earlier,
so its upload may be stopped.
"""

from enum import Enum, IntEnum, auto
from typing import assert_never

import attrs


class Phase(IntEnum):
    """The phases of a process, in their order. A process without hidden runs stays in the first."""

    OPEN = auto()
    """The ordinary run."""
    HIDDEN = auto()
    """The second pass, or the tests of an execution that `trinamo run --chaos` has added."""
    REPORTING = auto()
    """The tests are over, and hooks get the reports that have waited for the second pass."""
    FINISHING = auto()
    """pytest writes its summary."""
    ENDED = auto()
    """`pytest.main` has returned."""
    EXITING = auto()
    """Python runs the exit handlers."""


class ContactMaker(Enum):
    """Whose code makes a contact."""

    HOST = auto()
    """The program that has called `pytest.main`, or an older thread of that program or of a plugin."""
    HOOK = auto()
    """pytest's own thread, outside tests and fixtures."""
    FIXTURE_WITH_EFFECTS = auto()
    """A fixture whose setup has had an effect before the first repeat."""
    CLEANUP = auto()
    """The teardown of another fixture, at a server or database that has been prepared again behind the gate."""
    TEST = auto()
    """The body of a test, or another fixture."""
    PLUGIN_THREAD = auto()
    REPORTER_THREAD = auto()
    """A thread that runs only test code, in a project with a hook for the reports of tests."""
    PROJECT_THREAD = auto()
    """Any other thread with the project's code on its stack."""
    LIBRARY_THREAD = auto()
    """A thread without the project's code on its stack, such as the exporter of a tracing library."""
    PLUGIN_EXIT_HANDLER = auto()
    TEST_EXIT_HANDLER = auto()
    OTHER_EXIT_HANDLER = auto()
    """An exit handler of a library or of the code under test, or a `__del__` method."""
    REPEAT_EXIT_HANDLER = auto()
    """An exit handler that a repeat or a rerun has registered."""


@attrs.define
class History:
    """What chaos has done in this process, and so what any buffer may contain."""

    has_repeated: bool = False
    has_made_up: bool = False
    """Whether a run has had made-up input."""


@attrs.frozen
class ContactFacts:
    """The facts about a contact that the gate considers."""

    history: History
    is_allowed: bool = False
    """Whether the user has allowed the effects of its line or of the running test."""
    are_all_allowed: bool = False
    """Whether a flag allows the effects of all tests."""
    releases: bool = False
    """Whether it deletes a file or signals a process."""
    uses_connection: bool = False
    """Whether it uses a socket or a database."""
    in_fixture: bool = False
    """Whether a fixture is running, or has started the thread."""
    in_code_under_test: bool = False
    """Whether the code under test is on the stack."""

    @property
    def may_leak(self) -> bool:
        """Whether it could send what a repeat has left in a buffer, without the user's consent."""
        may_flush = self.uses_connection or self.in_code_under_test
        return self.history.has_repeated and may_flush and not self.is_allowed


def permits(phase: Phase, sender: ContactMaker, effect: ContactFacts) -> bool:
    """Whether a contact may happen."""
    if phase is Phase.OPEN:
        return True
    match sender:
        case (
            ContactMaker.HOST
            | ContactMaker.HOOK
            | ContactMaker.PLUGIN_THREAD
            | ContactMaker.PLUGIN_EXIT_HANDLER
        ):
            return True  # reports must be written and uploaded
        case ContactMaker.FIXTURE_WITH_EFFECTS | ContactMaker.CLEANUP | ContactMaker.TEST_EXIT_HANDLER:
            return True  # what the tests need must be started, and stopped again
        case ContactMaker.TEST:
            return effect.releases or not effect.may_leak
        case ContactMaker.REPORTER_THREAD if phase >= Phase.REPORTING:
            return True  # the reports of examined tests have waited until now
        case ContactMaker.PROJECT_THREAD | ContactMaker.REPORTER_THREAD:
            return effect.in_fixture or not effect.may_leak
        case ContactMaker.LIBRARY_THREAD:
            # It sends for all calls, so only the flag can allow it. Nobody has agreed to made-up data.
            return effect.are_all_allowed and not effect.history.has_made_up
        case ContactMaker.OTHER_EXIT_HANDLER:
            return effect.releases or effect.is_allowed
        case ContactMaker.REPEAT_EXIT_HANDLER:
            return False  # without chaos it would not exist
        case _:
            assert_never(sender)


def needs_notice(phase: Phase, sender: ContactMaker, effect: ContactFacts) -> bool:
    """Whether the user must learn of a permitted contact. The gate cannot tell a flush from these cleanups and uploads."""
    if effect.releases or not effect.may_leak:
        return False
    match sender:
        case ContactMaker.CLEANUP | ContactMaker.TEST_EXIT_HANDLER:
            return True
        case ContactMaker.REPORTER_THREAD:
            return phase >= Phase.REPORTING
        case ContactMaker.HOOK:
            return phase >= Phase.REPORTING and effect.in_code_under_test
        case _:
            return False
