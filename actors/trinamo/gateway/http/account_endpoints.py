"""Serves the endpoints that select an account. A test's subprocess needs them, because it keeps its keys for other services.

Without `--auth`, any client can use an account's ID as its key. So the path allows nothing new.
"""

import re
from typing import Final

import attrs

from trinamo.gateway.http.keyring import SANDBOX_KEY_PREFIX, is_issued
from trinamo.gateway.http.requests import HttpRequest
from trinamo.model.requests import account_paths

ACCOUNT_PREFIX: Final = account_paths.PREFIX.encode()
_KEY: Final = re.compile(rb"(?<=Credential=).*?(?=/|%2F)")


@attrs.define(eq=False)
class AccountRequest(HttpRequest):
    """A request whose endpoint has selected an account."""

    account: str


def in_account_of_path(request: HttpRequest) -> HttpRequest:
    """Return the request as the root endpoint would get it, with the account as its key. Keys from Trinamo stay."""
    found = account_paths.PATH.match(request.path.decode("latin-1"))
    if found is None:
        return request

    def key_for(own: re.Match[bytes]) -> bytes:
        key = own[0].decode("latin-1")
        return own[0] if is_issued(key) or key.startswith(SANDBOX_KEY_PREFIX) else found[1].encode()

    url, headers = b"/" + request.path[found.end() :], dict(request.headers)
    if request.query:  # a presigned URL has its key here
        url += b"?" + _KEY.sub(key_for, request.query, count=1)
    if name := request.layout.authorization:
        headers[name] = _KEY.sub(key_for, headers[name], count=1)
    return AccountRequest(
        request.method, url, request.layout, headers, request.body, request.keep_alive, found[1]
    )
