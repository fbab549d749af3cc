"""The responses and errors of another engine."""

import os
from collections.abc import Awaitable, Callable
from http import HTTPStatus
from typing import Any, Final

import orjson

from trinamo.client.aws.credentials import LOCAL_CREDENTIALS
from trinamo.client.errors import error_of
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.signing import Credentials

Send = Callable[[str, dict[str, Any]], Awaitable[bytes]]
"""Performs an operation and returns the body of its answer. Raises `ApiError`."""

NOT_FOUND: Final = "ResourceNotFoundException"
_VARIABLES: Final = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
_STATUSES: Final = frozenset(status.value for status in HTTPStatus if status >= 400)


class ForwardedError(ApiError):
    """An error of the engine, with the body that it sent."""

    def __init__(self, status: int, body: bytes) -> None:
        read = error_of(status, body)
        known = status if status in _STATUSES else HTTPStatus.BAD_GATEWAY.value
        super().__init__(read.code, read.message or None, status=known, members=read.members)
        self._body = body

    def body(self) -> bytes:
        return self._body


class NoAnswer(ApiError):
    """The engine has not answered."""


def credentials_hint(code: str, signer: Credentials | None, alternative: str = "") -> str:
    """Return what to append to an error, if it rejects placeholder keys or the keys of the environment."""
    if code != "UnrecognizedClientException" or signer is None:
        return ""
    if signer is LOCAL_CREDENTIALS:
        return f" (no credentials were given: set {_VARIABLES}{alternative})"
    return f" (check {_VARIABLES}{alternative})" if signer.key == os.environ.get("AWS_ACCESS_KEY_ID") else ""


def tree_of(answer: bytes) -> dict[str, Any]:
    """Return the tree of an answer, which may be empty. Raises `ApiError`."""
    try:
        tree: dict[str, Any] = orjson.loads(answer or b"{}")
    except orjson.JSONDecodeError as error:
        raise NoAnswer(
            "InternalServerError", f"the upstream's response is not JSON: {error}", status=500
        ) from None
    return tree
