"""Patches moto 4 and 5, so that a `Follower` learns what moto does. Nothing here imports moto.

moto decides when its data ends, by rules that differ between versions and between the forms of its mocks. So these patches
watch the resets of its backends, and know nothing of decorators or fixtures. They stay for the life of the process.
"""

import functools
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final, Protocol

from trinamo.testing.patches.support import patch_when_imported, version_of

_BACKENDS: Final = ("moto.dynamodb.models", "moto.dynamodb2.models")


class Follower(Protocol):
    def on_reset(self) -> None:
        """moto has dropped its tables."""

    def on_server(self, port: int) -> None:
        """A `ThreadedMotoServer` has started."""

    def answer(self, request: Any) -> Any:
        """Return the response to a prepared DynamoDB request that is about to be sent, or None to let it pass."""


_follower: Follower | None = None


@contextmanager
def followed_by(follower: Follower) -> Iterator[None]:
    global _follower
    _patch_moto()
    _follower = follower
    try:
        yield
    finally:
        _follower = None


@functools.cache
def _patch_moto() -> None:
    patch_when_imported("moto.core.base_backend", _watch_resets, "tables outlive their mock")
    for name in _BACKENDS:
        patch_when_imported(name, _watch_own_reset, "tables outlive their mock")
    patch_when_imported("moto", _check_resets, "tables outlive their mock")
    patch_when_imported("botocore.handlers", _watch_requests, "PynamoDB 5 is not routed")
    patch_when_imported(
        "moto.moto_server.threaded_moto_server", _watch_servers, "its servers are not replaced"
    )


def _check_resets(moto: Any) -> None:
    """moto has no version yet while its backends are imported."""
    if version_of("moto") >= (5,):
        _ = moto.core.base_backend.BackendDict.reset


def _watch_backend(backend_class: Any) -> None:
    reset_one = backend_class.reset

    @functools.wraps(reset_one)
    def reset_backend(backend: Any) -> None:
        reset_one(backend)
        if _follower is not None and type(backend).__module__ in _BACKENDS:
            _follower.on_reset()

    backend_class.reset = reset_backend


def _watch_own_reset(module: Any) -> None:
    """The backend of moto 3 does not call the `reset` of its base class."""
    if "reset" in vars(module.DynamoDBBackend):
        _watch_backend(module.DynamoDBBackend)


def _watch_resets(module: Any) -> None:
    """moto 4 resets the backends of one service. moto 5 resets all that were used, and its DynamoDB never is."""
    _watch_backend(module.BaseBackend)
    reset_all = getattr(getattr(module, "BackendDict", None), "reset", None)
    if reset_all is None:
        return

    @functools.wraps(reset_all)
    def reset_backends(_: type) -> None:
        reset_all()
        if _follower is not None:
            _follower.on_reset()

    module.BackendDict.reset = classmethod(reset_backends)


def _watch_requests(module: Any) -> None:
    """PynamoDB 5 bypasses the method of botocore that is routed, but it emits the event `before-send`.

    Each new session gets this handler, also without moto. It is called before moto's, because its event is more specific.
    """

    def before_send(request: Any, **_: Any) -> Any:
        return None if _follower is None else _follower.answer(request)

    module.BUILTIN_HANDLERS.append(("before-send.dynamodb", before_send))


def _watch_servers(module: Any) -> None:
    original = module.ThreadedMotoServer.start

    @functools.wraps(original)
    def start(server: Any) -> None:
        original(server)
        if _follower is not None:
            _follower.on_server(server._server.server_address[1])

    module.ThreadedMotoServer.start = start
