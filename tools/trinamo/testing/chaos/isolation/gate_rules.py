"""Decides which contacts pass the gate. `permits` is the table in docs/reference/chaos.md#the-gate."""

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


class Sender(Enum):
    """Whose code makes a contact."""

    HOST = auto()
    """The program that has called `pytest.main`, or an older thread of that program or of a plugin."""
    HOOK = auto()
    """pytest's own thread, outside tests and fixtures."""
    FIXTURE_WITH_EFFECTS = auto()
    """A fixture whose setup has had an effect before the first repeat."""
    TEST = auto()
    """The body of a test, or another fixture."""
    PLUGIN_THREAD = auto()
    PROJECT_THREAD = auto()
    LIBRARY_THREAD = auto()
    TRUSTED_EXIT_HANDLER = auto()
    """An exit handler of test code or of a plugin."""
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
class Effect:
    """The facts about a contact that the gate considers."""

    history: History
    is_allowed: bool = False
    """Whether the user has allowed the effects of its line or of the running test."""
    are_all_allowed: bool = False
    """Whether a flag allows the effects of all tests."""
    releases: bool = False
    """Whether it deletes a file or signals a process."""
    uses_connection: bool = False
    in_fixture: bool = False
    in_code_under_test: bool = False

    @property
    def may_leak(self) -> bool:
        """Whether it could send what a repeat has left in a buffer, without the user's consent."""
        may_flush = self.uses_connection or self.in_code_under_test
        return self.history.has_repeated and may_flush and not self.is_allowed


def permits(phase: Phase, sender: Sender, effect: Effect) -> bool:
    """Whether a contact may happen."""
    if phase is Phase.OPEN:
        return True
    match sender:
        case Sender.HOST | Sender.HOOK | Sender.PLUGIN_THREAD:
            return True  # reports must be written and uploaded
        case Sender.FIXTURE_WITH_EFFECTS | Sender.TRUSTED_EXIT_HANDLER:
            return True  # what the tests need must be started, and stopped again
        case Sender.TEST:
            return effect.releases or not effect.may_leak
        case Sender.PROJECT_THREAD:
            return effect.in_fixture or not effect.may_leak
        case Sender.LIBRARY_THREAD:
            # It sends for all calls, so only the flag can allow it. Nobody has agreed to made-up data.
            return effect.are_all_allowed and not effect.history.has_made_up
        case Sender.OTHER_EXIT_HANDLER:
            return effect.releases or effect.is_allowed
        case Sender.REPEAT_EXIT_HANDLER:
            return False  # without chaos it would not exist
        case _:
            assert_never(sender)
