"""The lines that the gate prints. `trinamo run` finds those about possible leaks in the output that it hides.

A teardown, thread or exit handler of the project that passes the gate gets a notice if it uses a socket or a database, or
has an effect through the code under test. A hook of the project gets a notice only in the second case.
"""

import re
from collections.abc import Callable, Collection
from types import CodeType
from typing import Final

from trinamo.base.text import printable
from trinamo.testing.chaos_adapter.isolation.gate_rules import ContactMaker

NOTICES_MAX: Final = 10  # of each kind

_PASSED: Final = "chaos did not stop"
"""A notice about a possible leak begins with this text, and ends with `_REMEDY`. `possible_leaks_in` searches for both."""
# The senders for which `gate_rules.needs_notice` can ask for a notice.
_NAMES: Final = {
    ContactMaker.HOOK: "a hook",
    ContactMaker.CLEANUP: "a fixture's cleanup",
    ContactMaker.REPORTER_THREAD: "a thread of test code",
    ContactMaker.TEST_EXIT_HANDLER: "an exit handler",
}
_REMEDY: Final = "If it flushes no buffer of the calls, add the comment `# chaos: allow effects`"


class GateNotices:
    """Shows each notice once."""

    def __init__(self, show: Callable[[str], None]) -> None:
        self._show = show
        self._stopped: set[object] = set()
        self._passed: set[object] = set()

    def stopped(self, sender: ContactMaker, effect: str) -> None:
        """Say that the gate has stopped a contact."""
        text = f"chaos stopped code that {effect}, because that could pass on the data of repeats"
        self._show_once(self._stopped, text, f"{text}. {_REMEDY}" if sender is ContactMaker.TEST else text)

    def passed(self, sender: ContactMaker, effect: str, destination: str, function: CodeType | None) -> None:
        """Warn of a contact that has passed, but may be a flush.

        Each function gets its own notice, so that a harmless cleanup hides no flush to the same server.
        """
        text = f"{_PASSED} {_NAMES[sender]} that {effect}, which could pass on the data of repeats. {_REMEDY}"
        self._show_once(self._passed, (sender, destination, function), text)

    def ran_early(self, handlers: Collection[str]) -> None:
        """Name the exit handlers that have run before the repeats, because a test or a hook may miss what they have closed."""
        names = printable(", ".join(sorted(handlers)[:NOTICES_MAX]))
        self._show(
            f"chaos ran these exit handlers before its repeats: {names}. If one closes what a test or a reporter needs, "
            "and sends no data of the calls, move it: call atexit.unregister in conftest.py, and register a function of that file"
        )

    def _show_once(self, shown: set[object], key: object, text: str) -> None:
        if key not in shown and len(shown) < NOTICES_MAX:
            shown.add(key)
            self._show(printable(text))


def possible_leaks_in(output: str) -> list[str]:
    """Return the notices about contacts that have passed, from the output of pytest."""
    found = re.findall(rf"trinamo: ({_PASSED} .*?{re.escape(_REMEDY)})", output)
    return [printable(each) for each in dict.fromkeys(found)][:NOTICES_MAX]
