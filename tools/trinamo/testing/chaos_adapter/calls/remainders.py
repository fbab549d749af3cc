"""Notes whether a repeat *takes* a remainder: whether it reads the cursor or the unprocessed items of a response.

Code that never reads `LastEvaluatedKey` has certainly dropped the next page. Code that reads it may have stored it where chaos
cannot see, so its finding is only advice.

The response is watched only after the SDK has finished with it, so boto3's conversion of items does not count. Paginators and
other libraries do count, because they may keep what they read.

A watched response is a subclass of dict, which `type()` and `yaml.safe_dump` can tell. So only the run with `Plan.is_watched` gets
one, and that run can only lower a verdict.

The patches of the SDKs give each response of a repeat to that repeat's `Remainders`. A response with a remainder becomes a
`_WatchedResponse`, whose methods note the reads. An `Origin` names a request by its operation and its lines.
"""

import functools
import inspect
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, Final

from trinamo.bugs.chaos.records.results import Origin
from trinamo.testing.callers.causes import current_caller
from trinamo.testing.callers.senders import SdkCall, latest_call
from trinamo.testing.chaos_adapter.calls.visits import sender_of
from trinamo.testing.patches import own_client, pynamodb
from trinamo.testing.patches.botocore import wrap_api_calls

_MEMBERS: Final = ("LastEvaluatedKey", "NextToken", "UnprocessedItems", "UnprocessedKeys")


class _Untaken:
    """Stands for a remainder until it is taken. Only a native library, such as orjson, bypasses the response's methods.

    That library fails on this object, so that the run ends differently, or converts it to text.
    """

    __slots__ = ("_response", "value")

    def __init__(self, response: _WatchedResponse, value: object) -> None:
        self._response = response
        self.value = value

    def __repr__(self) -> str:
        return repr(self.value)

    def __eq__(self, other: object) -> bool:
        return self.value == other

    def __hash__(self) -> int:
        return hash(self.value)

    def __str__(self) -> str:
        self._response.is_taken = True  # the library is iterating, so the response must not change
        return str(self.value)


class _WatchedResponse(dict[str, Any]):
    """A response that records whether code reads its cursor or unprocessed items. Copying counts, but printing does not."""

    __slots__ = ("is_taken",)

    def __init__(self, response: dict[str, Any]) -> None:
        super().__init__(response)
        self.is_taken = False
        self.update({name: _Untaken(self, response[name]) for name in _MEMBERS if response.get(name)})

    def take(self) -> None:
        """Note that the remainders were read, and put their real values back."""
        self.is_taken = True
        for name in _MEMBERS:
            if isinstance(remainder := super().get(name), _Untaken):
                self[name] = remainder.value

    def _note(self, name: object) -> None:
        # A wrong name, such as NextToken for a Query, takes nothing.
        if name in _MEMBERS and super().get(str(name)):
            self.take()

    def __getitem__(self, name: str) -> Any:
        self._note(name)
        return super().__getitem__(name)

    def __contains__(self, name: object) -> bool:
        """Asking for a remainder takes it, because code that learns of another page may store a position of its own."""
        self._note(name)
        return super().__contains__(name)

    def get(self, name: str, default: Any = None, /) -> Any:
        self._note(name)
        return super().get(name, default)

    def setdefault(self, name: str, default: Any = None, /) -> Any:
        self._note(name)
        return super().setdefault(name, default)

    def pop(self, name: str, /, *default: Any) -> Any:
        self._note(name)
        return super().pop(name, *default)

    def popitem(self) -> tuple[str, Any]:
        self.take()
        return super().popitem()

    def items(self) -> Any:
        self.take()
        return super().items()

    def values(self) -> Any:
        self.take()
        return super().values()

    def __iter__(self) -> Iterator[str]:
        """With this override, CPython copies the dict through `__getitem__`, as for `{**response}`."""
        return super().__iter__()

    def __reduce_ex__(self, protocol: object) -> Any:
        """`copy` and `pickle` get a plain dict. That takes the remainders, through `items`."""
        return dict, (dict(self.items()),)


class Remainders:
    """The responses of one repeat that have a cursor or unprocessed items. Unless it `is_on`, it watches nothing."""

    def __init__(self, *, is_on: bool) -> None:
        self._is_on = is_on
        self._watched: list[tuple[Origin, _WatchedResponse]] = []

    def watch(self, call: SdkCall, response: Any) -> Any:
        """Return what the code gets in place of the response."""
        if not self._is_on or type(response) is not dict or not any(map(response.get, _MEMBERS)):
            return response
        watched = _WatchedResponse(response)
        self._watched.append((Origin.of(call.operation, sender_of(call)), watched))
        return watched

    def taken(self, find_kept: Callable[[], list[Any]]) -> frozenset[Origin] | None:
        """Return the requests whose remainder was read, or may be read later from the objects that `find_kept` returns.

        Those are the objects that outlive the call. The result is None if this repeat was not watched.
        """
        if not self._is_on:
            return None
        taken = {origin for origin, response in self._watched if response.is_taken}
        others = [(origin, response) for origin, response in self._watched if origin not in taken]
        kept = set(map(id, find_kept())) if others else set()
        return frozenset(taken.union(origin for origin, response in others if id(response) in kept))


@functools.cache
def watch_remainders() -> None:
    """Install the patches, which stay for the life of the process."""
    effect = "chaos cannot see whether code reads a cursor"
    wrap_api_calls(lambda _client, _operation, _parameters, send: _send_and_watch(send), effect)
    pynamodb.wrap_requests(lambda request: _send_and_watch(request.send), effect)
    own_client.wrap_operations(lambda _operation, _parameters, send: _send_and_watch(send))


def _send_and_watch(send: Callable[[], Any]) -> Any:
    __tracebackhide__ = True
    caller, earlier = current_caller.get(), latest_call.get()
    if caller is None:
        return send()

    def watch(response: Any) -> Any:
        call = latest_call.get()
        # Other services have a NextToken too. Only a request for DynamoDB sets `latest_call`.
        is_of_dynamodb = call is not earlier
        return caller.remainders.watch(call, response) if is_of_dynamodb else response

    async def watch_later(pending: Awaitable[Any]) -> Any:
        return watch(await pending)

    response = send()
    return watch_later(response) if inspect.isawaitable(response) else watch(response)
