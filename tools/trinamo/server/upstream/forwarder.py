"""Signs requests anew and sends them to the engine.

1. A request is sent once. If it certainly was not sent the answer is a 503, and if it may have been performed a 500.
2. Answers and errors return byte for byte, with two exceptions. Credentials are taken out of errors, since DynamoDB's quote the
   session token. And ARNs that do not have AWS's form are translated (`trinamo.server.upstream.arns`).
"""

import json
import os
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any, Final

import orjson

from trinamo.client.aws.http import HttpTransport, redacted
from trinamo.client.connection import over_http
from trinamo.client.errors import NoCredentials, Unreachable
from trinamo.client.network.transport import Lost, Unsent
from trinamo.model.requests.errors import ApiError, serialization
from trinamo.model.requests.signing import Credentials
from trinamo.server.remote import Remote
from trinamo.server.upstream.answers import ForwardedError, NoAnswer, credentials_hint, tree_of
from trinamo.server.upstream.arns import Arns
from trinamo.server.upstream.environment import ForwardingEnvironment, TrioScheduler
from trinamo.usage.charges import THROTTLING_CODES

CHECK_S: Final = 10.0


class RemoteFailed(OSError):
    """The endpoint cannot be used. `str(error)` is one line for the user."""


class Forwarder:
    """Performs operations at the engine, over pooled connections."""

    def __init__(self, remote: Remote, transport: HttpTransport) -> None:
        self._remote = remote
        self._transport = transport
        self.region = transport.destination.region
        self.arns = Arns(self._exchange, self.region)
        self.is_like_dynamodb = False
        """Whether its answers have the header of DynamoDB and Trinamo. Others may refuse to count capacity by index."""

    def __repr__(self) -> str:
        return f"<Forwarder to {self._remote.target}>"

    async def send(self, operation: str, parameters: dict[str, Any]) -> bytes:
        """Return the body of the answer. Raises `ApiError`."""
        return await self.arns.send(operation, parameters)

    async def _exchange(
        self, operation: str, parameters: dict[str, Any], seconds: float | None = None
    ) -> bytes:
        target, body = self._remote.target, json_of(parameters)
        try:
            response = await self._transport.exchange(operation, body, seconds or self._remote.answer_s)
        except (Unsent, Unreachable, NoCredentials, ValueError) as error:
            text = f"the request was not sent to {target}: {error}"
            raise NoAnswer("ServiceUnavailable", text, status=503) from None
        except Lost as error:
            text = f"the request was sent to {target}, and may have been performed: {error}"
            raise NoAnswer("InternalServerError", text, status=500) from None
        self.is_like_dynamodb = response.headers.get("server") == "Server"
        if response.status != 200:
            raise ForwardedError(response.status, _without_keys(response.body, self.signer))
        if response.body and not response.body.lstrip().startswith(b"{"):
            raise NoAnswer(
                "InternalServerError", f"{target} is not DynamoDB: its response is not JSON", status=500
            )
        return response.body

    async def ask(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        """Return the answer as a tree. Raises `ApiError`."""
        return tree_of(await self.send(operation, parameters))

    async def find_problem(self, seconds: float = CHECK_S) -> str | None:
        """Return why the engine cannot be used, None if it can. The credentials need no right to list tables."""
        try:
            await self._exchange("ListTables", {"Limit": 1}, min(seconds, self._remote.answer_s))
        except NoAnswer as error:
            return f"{self._remote.target} cannot be used: {str(error.message).partition(': ')[2]}"
        except ApiError as error:
            if error.code != "AccessDeniedException" and error.code not in THROTTLING_CODES:
                reason = " ".join(str(error).split())[:300] + credentials_hint(error.code, self.signer)
                return f"{self._remote.target} rejects requests: {reason}"
        return None

    @property
    def signer(self) -> Credentials:
        assert self._transport.signer is not None, "a request was sent"
        return self._transport.signer

    @property
    def owner(self) -> str:
        """What stands for the account in a later run too: a permanent key, or else the profile."""
        return self.signer.key if self.signer.token is None else os.environ.get("AWS_PROFILE", "")


@asynccontextmanager
async def open_forwarder(remote: Remote) -> AsyncIterator[Forwarder]:
    """Raises `RemoteFailed` if the engine does not answer, or refuses the credentials."""
    environment = ForwardingEnvironment(remote)
    # The endpoint of the user's environment is often this very server, so `aws://` must not follow it.
    opening = over_http(
        remote.target,
        environment,
        remote.credentials,
        remote.region,
        None,
        configured=False,
        scheduler=TrioScheduler(),
    )
    async with AsyncExitStack() as stack:
        try:
            forwarder = Forwarder(remote, await stack.enter_async_context(opening))
        except (ValueError, NoCredentials) as error:
            raise RemoteFailed(f"{remote.target} cannot be used: {error}") from None
        if (problem := await forwarder.find_problem()) is not None:
            raise RemoteFailed(problem)
        yield forwarder


def json_of(parameters: dict[str, Any]) -> bytes:
    """Raises `ApiError`."""
    try:
        return orjson.dumps(parameters)
    except orjson.JSONEncodeError:  # it is nested more than 254 deep, for which the engine has its own error
        try:
            return json.dumps(parameters, separators=(",", ":")).encode()
        except RecursionError:
            raise serialization() from None


def _without_keys(error: bytes, signer: Credentials) -> bytes:
    """The transport has taken out the session token."""
    error = redacted(error, signer.secret)
    return (
        error if signer.key.isdigit() else redacted(error, signer.key)
    )  # at a Trinamo, digits are the account
