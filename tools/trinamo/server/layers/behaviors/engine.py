"""The engine behind chaos, as one request of a client sees it."""

from collections.abc import Mapping
from typing import Any, NamedTuple

import attrs
import orjson

from trinamo.base import Tree
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call


class ClientResponse(NamedTuple):
    """The answer for the client."""

    answer: bytes | ApiError
    disturbance: str | None = None
    """What chaos did, in a few words. None if it did nothing."""
    author: object = None
    """The author of the write that this stale response misses."""


class Downstream:
    """Sends the client's request, and others in the client's name."""

    def __init__(self, handle: Handle, request: ApiRequest) -> None:
        self._handle = handle
        self.request = request

    async def perform_as_it_is(self) -> bytes | ApiError:
        """Perform the client's request. The engine may change its parameters."""
        return await self._answer(self.request)

    async def perform(self, parameters: Tree) -> bytes | ApiError:
        """Perform the client's request with a copy of these parameters."""
        request = self.request
        sent = attrs.evolve(request, parameters=copied(parameters))
        try:
            return await self._answer(sent)
        finally:
            request.adopt_results(sent)

    async def perform_part(self, parameters: Tree) -> Tree:
        """Perform a part of the client's request, and return the answer as a tree. Raises `ApiError`."""
        answer = await self.perform(parameters)
        if isinstance(answer, ApiError):
            raise answer
        tree: Tree = orjson.loads(answer)
        return tree

    async def _answer(self, request: ApiRequest) -> bytes | ApiError:
        try:
            return await self._handle(request)
        except ApiError as error:
            return error

    async def ask(self, operation: str, parameters: Mapping[str, Any]) -> Tree:
        """Perform a request that the client does not know of. Raises `ApiError`."""
        return await call(self._handle, operation, copied(parameters), self.request)


def copied(tree: Mapping[str, Any]) -> Tree:
    copy: Tree = orjson.loads(orjson.dumps(tree))
    return copy


def can_be_copied(tree: Mapping[str, Any]) -> bool:
    """False for a request that is nested far more deeply than DynamoDB allows."""
    try:
        orjson.dumps(tree)
    except orjson.JSONEncodeError:
        return False
    return True
