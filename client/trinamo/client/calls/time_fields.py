"""Notices an update without a class that stores a datetime in another form than the table's class does."""

import contextlib
import functools
from collections.abc import Sequence
from datetime import datetime
from typing import Any

from trinamo.client.codec import losses
from trinamo.client.codec.codec import Codec
from trinamo.client.codec.places import Use
from trinamo.client.codec.targets import locate
from trinamo.client.expressions import Set, path_of

_CLASSES_MAX = 64  # a program may create classes without end


@functools.lru_cache(256)
def _classes(table: str) -> dict[Any, None]:
    return {}


def remember(table: str, of: Any) -> None:
    """Note that a table stores a class."""
    if isinstance(of, type) and len(classes := _classes(table)) < _CLASSES_MAX:
        classes[of] = None


def report_other_forms(table: str, codec: Codec, changes: Sequence[object]) -> None:
    """Log each `Set` of a datetime that a class of the table would store differently."""
    for change in changes:
        if not (isinstance(change, Set) and isinstance(change.value, datetime)):
            continue
        for cls in list(_classes(table)):
            target = locate(codec.shape(cls), path_of(change.path).steps, False).used_for(Use.FIND)
            with contextlib.suppress(ValueError):
                if target.to_bound(change.value) != codec.value(change.value):
                    losses.report(
                        f"An update stores {target.label} in another form than a put, so TTL and filters can miss"
                        f" it. Pass into={cls.__name__}, or of={cls.__name__} in a transaction."
                    )
