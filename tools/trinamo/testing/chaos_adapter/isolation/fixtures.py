"""Records what fixtures do outside the process, so that the gate lets them do it once more.

The second pass sets up the fixtures again, behind the closed gate. Two kinds of their contacts must pass:

* A fixture whose setup had a contact before the first repeat, such as starting a container, may set up and tear down again.
* A teardown may clean up a server or database that was *prepared*, that is, used by a test or a setup behind the gate.
  Otherwise rows would stay there, and fail the next run of the suite.
"""

from collections.abc import Generator
from contextlib import nullcontext
from types import CodeType, FunctionType
from typing import Any

import pytest

from trinamo.testing.chaos_adapter.isolation.hook_buffers import HookBuffers
from trinamo.testing.side_effects.contacts import Contact
from trinamo.testing.side_effects.origins import outer_frames, present_fixture


class Fixtures:
    """A plugin of pytest that follows the fixtures. The gate tells it of each contact, and asks it about the sender."""

    def __init__(self, buffers: HookBuffers) -> None:
        self.with_effects: set[object] = set()
        """The fixtures whose setup has had a contact before the first repeat."""
        self.is_in_body = False
        """Whether pytest is between the setup and the teardown of a test."""
        self._buffers = buffers
        self._with_cleanups: set[object] = set()
        """The fixtures whose teardown has had a contact before the first repeat. They clean up after themselves."""
        self._prepared: set[str] = set()
        """The servers and databases that have been prepared behind the gate, for another fixture to clean up."""
        self._factories: dict[CodeType, object] = {}
        """The fixtures whose value is a function, by its code. Its effects count as those of their setup."""

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self) -> Generator[None, object, object]:
        __tracebackhide__ = True
        self.is_in_body = True
        try:
            return (yield)
        finally:
            self.is_in_body = False

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, object, object]:
        __tracebackhide__ = True
        # Such a fixture may add something to a list that a hook cleans up at the end, such as a new container. That entry
        # must survive when the list is restored after the second pass.
        with self._buffers.keeping_additions() if fixturedef in self.with_effects else nullcontext():
            value = yield
        if type(value) is FunctionType:
            self._factories[value.__code__] = fixturedef
        return value

    def note_ordinary_contact(self) -> None:
        """Record that this thread has a contact before the first repeat."""
        # If a function that a fixture has returned is on the stack, the contact counts for that fixture.
        factories = (self._factories.get(frame.f_code) for frame, _ in outer_frames())
        self.with_effects.update(filter(None, factories))
        fixture, is_setup = present_fixture()
        if is_setup:
            self.with_effects.add(fixture)
        elif fixture is not None:
            self._with_cleanups.add(fixture)

    def note_permitted_contact(self, contact: Contact) -> None:
        """Record a contact of pytest's own thread that has passed the closed gate."""
        fixture, is_setup = present_fixture()
        # `may_lock` marks the use of a socket or a database, as opposed to a file or a process.
        is_preparing = contact.may_lock and (is_setup or self.is_in_body)
        if is_preparing and fixture not in self._with_cleanups:
            self._prepared.add(destination_of(contact))

    def is_cleanup(self, contact: Contact) -> bool:
        """Whether this thread tears down a fixture, and contacts something that has been prepared again."""
        fixture, is_setup = present_fixture()
        return fixture is not None and not is_setup and destination_of(contact) in self._prepared


def destination_of(contact: Contact) -> str:
    """Return the address, the file or the driver with which the text of a contact ends."""
    return contact.text.rpartition(" ")[2]
