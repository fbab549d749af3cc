"""Defines a contact, and carries it from the sensors to the listeners.

A sensor installs a function `read` with `on_audit_event`, `before_call` or `before_library_call`. That function gets the
arguments of an operation just before it happens, and returns a `Contact` or None. `sense` gives the contact to each of the
`listeners`. A listener stops the operation by raising an error.
"""

import functools
import inspect
import sys
from collections.abc import Callable
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from trinamo.testing.patches.import_hooks import when_imported
from trinamo.testing.patches.lookup import is_real, split_path
from trinamo.testing.patches.sensing import is_unsensed, unsensed
from trinamo.testing.patches.support import expect, report_missing
from trinamo.testing.side_effects.origins import is_housekeeping, is_logging

_UNSENSED: Final = "chaos cannot see its side effects and may repeat them"
"""Ends the message about a function that cannot be patched."""
_NOT_ON_WINDOWS: Final = ("pwrite", "writev", "sendmsg")


class ContactReach(Enum):
    """How far a contact goes."""

    OUTSIDE = auto()
    """It reaches something that outlasts the test, so it is a side effect."""
    EMULATOR = auto()
    """A write to an emulator of another AWS service. A repeat replays it, but a rerun of the test would send it."""
    OWN_SERVER = auto()
    """A server in this process, or a server of moto that the suite resets. It is no side effect if the test itself contacts it."""
    TEST = auto()
    """A lock or a database that belongs to the test. It is no side effect."""
    LOG = auto()
    """A write to a log. It is no side effect in the ordinary run, and later runs drop it."""


class Dropped(PermissionError):
    """Raised in place of a write to a log. Where the write is to a file, the code goes on without an error."""


class Contact(NamedTuple):
    """A use of something outside Python's objects. `text` follows the name of a call, as in "pay connects to localhost:80"."""

    text: str
    reach: ContactReach = ContactReach.OUTSIDE
    may_lock: bool = False
    """True for sockets, databases and file locks. Through them, the code may take a lock outside DynamoDB."""
    is_file: bool = False
    """True for a change to a file. It counts as a log if a logging library is anywhere on the stack."""
    is_network: bool = False
    starts_process: bool = False
    releases: bool = False
    """True for what a cleanup does: deleting a file, and signaling a process."""
    new_socket: Any = None
    """The socket that is about to connect."""


listeners: list[Callable[[Contact], None]] = []

_sensors: dict[str, Callable[..., Contact | None]] = {}
"""The `read` function for each name of an audit event."""


def sense(read: Callable[..., Contact | None], *arguments: Any) -> None:
    """Report the contact that `read` finds. What the sensors and listeners themselves do is not sensed."""
    __tracebackhide__ = True
    if not listeners or is_unsensed():
        return
    with unsensed():
        try:
            contact = read(*arguments)
        except Exception as error:  # noqa: BLE001  # a test may have mocked what a sensor uses, and that must not fail it
            contact = Contact(f"does something that chaos could not identify ({type(error).__name__})")
        # *Housekeeping* is what Python, a test tool or Trinamo does for itself, such as writing bytecode caches.
        if contact is not None and not is_housekeeping():
            if contact.reach is not ContactReach.TEST and is_logging(is_file=contact.is_file):
                contact = contact._replace(reach=ContactReach.LOG)
            for listener in listeners:
                listener(contact)


def on_audit_event(name: str, read: Callable[..., Contact | None]) -> None:
    """Call `read` with the arguments of each audit event of that name."""
    # An audit hook cannot be removed, so there is only one, which serves all sensors.
    if not _sensors:
        sys.addaudithook(_audit)
    _sensors[name] = read


def _audit(name: str, arguments: tuple[Any, ...]) -> None:
    if name in _sensors:
        __tracebackhide__ = True
        sense(_sensors[name], *arguments)


def before_call(owner: Any, name: str, read: Callable[..., Contact | None], *named: str) -> None:
    """Call `read` before each call of a function or method. One that cannot be wrapped is reported as unsupported.

    `read` gets the positional arguments, followed by those of the `named` ones that the caller gives as keywords.
    """
    module = owner.__name__ if inspect.ismodule(owner) else owner.__module__
    if (found := inspect.getattr_static(owner, name, None)) is None:
        if name not in _NOT_ON_WINDOWS:
            report_missing(module, name, _UNSENSED)
        return
    # A class method or a static method is unwrapped here, and its replacement is wrapped in the same way.
    decorator = type(found) if isinstance(found, classmethod | staticmethod) else None
    original = found if decorator is None else found.__func__

    def sensed(*arguments: Any, **keywords: Any) -> Any:
        __tracebackhide__ = True
        sense(read, *arguments, *(keywords[each] for each in named if each in keywords))
        return original(*arguments, **keywords)

    async def sensed_async(*arguments: Any, **keywords: Any) -> Any:
        __tracebackhide__ = True
        return await sensed(*arguments, **keywords)

    wrapper = functools.wraps(original)(sensed_async if inspect.iscoroutinefunction(original) else sensed)
    if inspect.ismodule(owner):
        wrapper.__module__ = owner.__name__  # pickle finds it there
    try:
        setattr(owner, name, wrapper if decorator is None else decorator(wrapper))
    except TypeError:  # some classes of C cannot be changed
        report_missing(module, f"replaceable {name}", _UNSENSED)


def before_library_call(path: str, read: Callable[..., Contact | None], *named: str) -> None:
    """Like `before_call`, for the methods in a `path` such as `module:Class.first,second`, once the module is imported."""
    module_name, class_name, names = split_path(path)

    def patch(module: Any) -> None:
        owner = getattr(module, class_name, None) if class_name else module
        if inspect.isclass(owner) or is_real(owner):  # otherwise it is missing or mocked
            for name in names:
                before_call(owner, name, read, *named)

    # If the library lacks one of these names, the user is told that its side effects go unseen.
    expect(path, _UNSENSED)
    when_imported(module_name, patch)
