"""Makes the other AWS services part of a repeat: what a repeat does to them is noted, and leaves no trace.

moto's backends and the queues of botocore's `Stubber` are restored after each run. A server in another process cannot be restored.
It gets only the reads of a repeat, and other requests get the latest response that their operation had in an ordinary run.
"""

import functools
import sys
import threading
from collections.abc import Iterator
from contextlib import suppress
from copy import deepcopy
from pathlib import Path
from tempfile import SpooledTemporaryFile
from types import SimpleNamespace
from typing import Any, Final
from weakref import WeakSet

from trinamo.testing.callers.causes import current_caller
from trinamo.testing.callers.senders import READS, SERVICES, replace
from trinamo.testing.chaos.files import NewFiles
from trinamo.testing.chaos.invocations import untraced
from trinamo.testing.chaos.objects import Snapshot
from trinamo.testing.chaos.outcomes import plain
from trinamo.testing.patches.support import patch_when_imported
from trinamo.testing.routing.router import active_moto
from trinamo.testing.side_effects.files import remove_temporary

OBJECTS_MAX: Final = 200_000

_WITHOUT_MESSAGES: Final = frozenset({"cloudwatch", "kms", "logs", "sts", "xray"})
"""Their requests only compute or monitor, so they are no part of an outcome."""

_stubbers: WeakSet[Any] = WeakSet()
_responses: dict[tuple[str, str], Any] = {}


class Services:
    """The state of the other services before a call. It is saved only when a repeat first uses one.

    A temporary `folder` often stands in for such a service.
    """

    def __init__(self, folder: Path | None = None) -> None:
        self.is_closed = False
        self.temporary: list[str] = []
        """The files and folders that the repeats have made with `tempfile`."""
        self._new_files = NewFiles(folder)
        self._lock = threading.Lock()
        self._backends: list[Any] = []
        self._saved: Snapshot | None = None
        self._is_used = False

    def before_use(self) -> None:
        with self._lock:
            if self._saved is None:
                self._backends = list(_backends())
                roots = [*self._backends, *map(vars, _stubbers)]
                self._saved = Snapshot.of(roots, _is_of_moto, OBJECTS_MAX)
                for file in self._files():
                    vars(file)["close"] = lambda: None  # moto closes the file of a deleted S3 object
            self._is_used = True

    def restore(self) -> None:
        self._new_files.remove()
        if self._is_used and self._saved is not None:
            for backend in _backends():
                if backend not in self._backends:
                    backend.reset()
            self._saved.restore()
            self._is_used = False

    def close(self) -> None:
        self.is_closed = True
        self.restore()
        while self.temporary:
            remove_temporary(self.temporary.pop())
        for file in self._files():
            del vars(file)["close"]

    def _files(self) -> list[Any]:
        reached = [] if self._saved is None else self._saved.reached
        return [each for each in reached if type(each) is SpooledTemporaryFile]


def _is_of_moto(module: str) -> bool:
    return str(module).startswith("moto.")


def _backends() -> Iterator[Any]:
    for name, module in list(sys.modules.items()):
        if name.startswith("moto.") and name.endswith(".models") and not name.startswith("moto.dynamodb"):
            for accounts in list(vars(module).values()):
                if _has_backends_of(name, accounts):
                    yield from (each for regions in accounts.values() for each in regions.values())


def _has_backends_of(module: str, value: Any) -> bool:
    return issubclass(type(value), dict) and getattr(value, "backend", dict).__module__ == module


@functools.cache
def watch_services() -> None:
    """Install the patches, which stay for the life of the process."""
    effect = "chaos cannot restore other AWS services"
    patch_when_imported("botocore.client", lambda module: _patch_client(module.BaseClient), effect)
    patch_when_imported(
        "aiobotocore.client", lambda module: _patch_async_client(module.AioBaseClient), effect
    )
    patch_when_imported("botocore.stub", _patch_stubber, effect)
    patch_when_imported("moto.core.models", lambda module: module.botocore_stubber.enabled, effect)


def _note(client: Any, operation: str, parameters: Any) -> None:
    caller, service = current_caller.get(), client.meta.service_model.service_name
    if caller is None or service in SERVICES:
        return
    caller.stop_if_abandoned()
    caller.services.before_use()
    if service not in _WITHOUT_MESSAGES and not operation.startswith((*READS, "Receive")):
        caller.messages.append({"service": service, "operation": operation, "parameters": plain(parameters)})


def _lasting_change(client: Any, model: Any) -> tuple[str, str] | None:
    """Return the service and operation of a request whose effect could not be undone."""
    service = model.service_model.service_name
    if service in SERVICES or model.name.startswith(READS):
        return None
    is_mocked = active_moto() is not None and ".amazonaws.com" in client.meta.endpoint_url
    return None if is_mocked else (service, model.name)


def _replayed(change: tuple[str, str] | None) -> Any:
    if change is None or current_caller.get() is None:
        return None
    success = {"ResponseMetadata": {"HTTPStatusCode": 200}}
    return SimpleNamespace(status_code=200, headers={}), deepcopy(_responses.get(change, success))


def _recorded(change: tuple[str, str] | None, response: Any) -> Any:
    if change is not None and response[0].status_code < 300:
        with suppress(Exception):  # a stream cannot be copied, and each kind has its own error
            _responses[change] = deepcopy(response[1])
    return response


def _patch_client(client_class: Any) -> None:
    call, send = client_class._make_api_call, client_class._make_request

    @replace(client_class, "_make_api_call")
    def make_api_call(client: Any, operation_name: str, api_params: Any) -> Any:
        __tracebackhide__ = True
        _note(client, operation_name, api_params)
        with untraced():
            return call(client, operation_name, api_params)

    @replace(client_class, "_make_request")
    def make_request(client: Any, model: Any, *more: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        change = _lasting_change(client, model)
        return _replayed(change) or _recorded(change, send(client, model, *more, **named))


def _patch_async_client(client_class: Any) -> None:
    call, send = client_class._make_api_call, client_class._make_request

    @replace(client_class, "_make_api_call")
    async def make_api_call(client: Any, operation_name: str, api_params: Any) -> Any:
        __tracebackhide__ = True
        _note(client, operation_name, api_params)
        return await call(client, operation_name, api_params)

    @replace(client_class, "_make_request")
    async def make_request(client: Any, model: Any, *more: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        change = _lasting_change(client, model)
        return _replayed(change) or _recorded(change, await send(client, model, *more, **named))


def _patch_stubber(module: Any) -> None:
    original = module.Stubber.activate

    @replace(module.Stubber, "activate")
    def activate(stubber: Any) -> None:
        _stubbers.add(stubber)
        original(stubber)
