"""DynamoDB Local's text for a table that exists, which set-up code compares with the message of an error.

Most such code tests for equality, and so may code that expects DynamoDB's text. No message satisfies both, so the text needs
`--wording dynamodb-local`. Without it, a server with the options of DynamoDB Local names that flag once.
"""

from typing import Final

import attrs

from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.init.tables import tell

LOCAL_TEXT: Final = "Cannot create preexisting table"
_HINT: Final = (
    "CreateTable failed with DynamoDB's text \"Table already exists\". If your code expects DynamoDB Local's"
    f' "{LOCAL_TEXT}", add --wording dynamodb-local or set TRINAMO_WORDING=dynamodb-local'
)


@attrs.define
class LocalErrors:
    """A `Handle` in front of `inner`. Unless it `rewords`, it changes no response."""

    inner: Handle
    rewords: bool
    _has_hinted: bool = False

    async def __call__(self, request: ApiRequest) -> bytes | ApiError:
        operation, answer = request.operation, await self.inner(request)
        if operation != "CreateTable" or not isinstance(answer, ApiError):
            return answer
        if not (answer.message or "").startswith("Table already exists"):
            return answer
        if self.rewords:
            return ApiError(answer.code, LOCAL_TEXT)
        if not self._has_hinted:
            self._has_hinted = True
            tell([_HINT], no_echo=())
        return answer
