"""The sensors that chaos and `simulate` share. They do nothing while there is no listener."""

import functools
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from trinamo.testing.patches.monitoring import tool_id
from trinamo.testing.side_effects import processes
from trinamo.testing.side_effects.contacts import Contact, listeners
from trinamo.testing.side_effects.drivers import Drivers
from trinamo.testing.side_effects.files import Files
from trinamo.testing.side_effects.sockets import Sockets


@functools.cache
def install_sensors() -> tuple[Files, Sockets, Drivers]:
    """Install all sensors, once for the process. Return those that have state."""
    tool_id()  # refuse now if none is free, and not in the middle of a test
    files = Files()
    sensors = files, Sockets(), Drivers(files)
    for each in sensors:
        each.install()
    processes.install()
    return sensors


@contextmanager
def contacts_to(listener: Callable[[Contact], None]) -> Iterator[None]:
    """Report contacts during the block."""
    _, _, drivers = install_sensors()
    listeners.append(listener)
    try:
        with drivers.sensing_temporarily():
            yield
    finally:
        listeners.remove(listener)
