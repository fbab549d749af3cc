"""Shows when a task waits for a lock, queue or event of asyncio, which then binds itself to that task's loop for good."""

import asyncio.mixins
from typing import Any

from trinamo.testing.patches.interpreter import Function, Patches


def wrap_binding(patches: Patches, wrapper: Function) -> None:
    """`wrapper` gets the original, which binds the object or raises a RuntimeError for another loop, and the object."""
    mixin = getattr(asyncio.mixins, "_LoopBoundMixin", None)
    if hasattr(mixin, "_get_loop"):
        patches.wrap(mixin, "_get_loop", wrapper)


def is_bound(primitive: Any) -> bool:
    return vars(primitive).get("_loop") is not None


def unbind(primitive: Any) -> None:
    vars(primitive).pop("_loop", None)
