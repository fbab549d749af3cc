"""Makes `random`, `uuid`, `secrets` and `os.urandom` follow the seed.

Each owner has its own seeded generator. It supplies `os.urandom`, on which `uuid4` and `secrets` are built, and the
seed of each `random.Random` that is given none. The functions of `random` itself share one generator, which
`seeded_modules` seeds for the run.
"""

import os
import random
import sys
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

from trinamo.testing.patches.frames import package_of
from trinamo.testing.patches.interpreter import BuiltinsOf, Function, Patches
from trinamo.testing.patches.pools import UUID_STATE
from trinamo.testing.simulation.virtual.places import frames_from, is_importing
from trinamo.testing.simulation.virtual.threads import current_thread

_URANDOM: Final = BuiltinsOf((sys.modules[os.name],), frozenset({"urandom"}), searches_once=True)
"""Finds the C function behind `os.urandom`. Redirecting that also reaches the modules that have imported it by name."""


def install(patches: Patches) -> None:
    for _, _, builtin in _URANDOM.find():
        patches.redirect(builtin, _urandom)
    patches.wrap(random.Random, "seed", _seed)
    # `random.seed` is a method that was bound before the patch above. Bind it again, unless a test has replaced it.
    patches.set(
        random, "seed", random.seed.__self__.seed if hasattr(random.seed, "__self__") else random.seed
    )


def _source() -> random.Random | None:
    """Return the seeded generator of the present owner, or None if the real source should be used.

    Imports and the start of `tempfile` happen only in the first run. If they drew seeded numbers, later runs
    would get other ones.
    """
    thread = current_thread()
    if thread is None:
        return None
    frame = sys._getframe()
    is_once = is_importing(frame) or any(package_of(each) == "tempfile" for each in frames_from(frame))
    return None if is_once else thread.owner.random


def _urandom(original: Function, size: int, /) -> Any:
    source = _source()
    return original(size) if source is None or size < 0 else source.randbytes(size)


def _seed(original: Function, generator: random.Random, a: Any = None, version: int = 2) -> None:
    source = _source() if a is None else None
    original(generator, a if source is None else source.getrandbits(128), version)


@contextmanager
def seeded_modules(seed: int) -> Iterator[None]:
    """Reset the state that `random` and `uuid` keep for the whole process, and restore it afterward."""
    state = random.getstate()
    uuid_state = {name: vars(uuid)[name] for name in UUID_STATE if name in vars(uuid)}
    try:
        random.seed(f"random {seed}")
        vars(uuid).update({name: UUID_STATE[name] for name in uuid_state})
        yield
    finally:
        random.setstate(state)
        vars(uuid).update(uuid_state)
