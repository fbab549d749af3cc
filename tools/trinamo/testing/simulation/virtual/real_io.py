"""Stops a run whose threads reach out of the world: to the network, or to another process. It records other side effects."""

import socket
import sys
from typing import Any, Final

from trinamo.testing.patches.interpreter import BuiltinsOf, Function, Patches
from trinamo.testing.patches.pools import LOW_LEVEL_THREADS
from trinamo.testing.side_effects.contacts import Contact, ContactReach
from trinamo.testing.simulation.virtual.places import frames_from, is_importing
from trinamo.testing.simulation.virtual.threads import current_thread

_ADVICE: Final = "Only DynamoDB is simulated, so replace this call with a fake."
_RAW_STARTS: Final = BuiltinsOf((LOW_LEVEL_THREADS,), frozenset({"start_new_thread"}), searches_once=True)
EFFECTS_MAX: Final = 100  # of one run


def on_contact(contact: Contact) -> None:
    """Stop the run, or record a side effect, when a sensor of `side_effects` sees a thread reach out of the process.

    Some libraries examine the machine when they are imported, so an import may start a process.
    """
    __tracebackhide__ = True
    thread = current_thread()
    # A log, and a lock or a database that belongs to the test, are no side effects.
    if thread is None or contact.reach in (ContactReach.TEST, ContactReach.LOG):
        return
    if contact.new_socket is not None:
        contact.new_socket.close()  # libraries close it only after an `OSError`
    if contact.is_network:
        _stop("uses a socket" if contact.text.startswith("uses") else contact.text)
    elif contact.starts_process:
        _stop_unless_importing("starts a process")
    elif len(thread.run.effects) < EFFECTS_MAX:
        thread.run.effects[contact.text] = None


def install(patches: Patches) -> None:
    """Also stop a run at the calls that a world cannot simulate, but that have no side effect and so no sensor."""
    patches.wrap(socket.socket, "listen", _listen)
    for _, _, builtin in _RAW_STARTS.find():
        patches.redirect(builtin, _start_raw_thread)
    if (time_machine := sys.modules.get("time_machine")) is not None:
        patches.wrap(time_machine.travel, "start", _travel)


def _stop(what: str, advice: str = _ADVICE) -> None:
    __tracebackhide__ = True
    if (thread := current_thread()) is not None:
        thread.stop(what, advice)


def _stop_unless_importing(what: str) -> None:
    if not is_importing(sys._getframe()):
        _stop(what)


def is_making_socket_pair() -> bool:
    """Without Unix sockets, `socket.socketpair` listens on loopback for a moment. Each event loop calls it."""
    return any(
        each.f_code is getattr(socket.socketpair, "__code__", None) for each in frames_from(sys._getframe())
    )


def _listen(original: Function, *arguments: Any) -> Any:
    if not is_making_socket_pair():
        _stop_unless_importing("listens on a socket")
    return original(*arguments)


def _start_raw_thread(original: Function, *arguments: Any) -> Any:
    _stop("starts a thread with the module _thread", "Use threading.Thread, which is simulated.")
    return original(*arguments)


def _travel(original: Function, travel: Any) -> Any:
    _stop("uses time-machine", "A simulation has its own clock, so let time pass with time.sleep.")
    return original(travel)
