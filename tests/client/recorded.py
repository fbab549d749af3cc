"""Records the requests of a client on their way to its cluster, and lets a test act just before a write."""

import json

import attrs

from trinamo.client.errors import NotAuthorized


class Requests:
    """The operations in `denied` fail. Before each write, the last function of `meanwhile` is removed and awaited."""

    def __init__(self):
        self.sent, self.parameters, self.denied, self.meanwhile = [], [], set(), []

    def watch(self, db):
        db._transport = _Relay(self, db._transport)
        return db

    async def of(self, awaitable):
        """Return the operations that a call sends."""
        self.sent.clear()
        await awaitable
        return self.sent


@attrs.frozen
class _Relay:
    requests: Requests
    transport: object

    async def call(self, operation, parameters):
        self.requests.sent.append(operation)
        self.requests.parameters.append(json.loads(json.dumps(parameters)))
        if self.requests.meanwhile and operation in ("PutItem", "UpdateItem", "TransactWriteItems"):
            await self.requests.meanwhile.pop()()
        if operation in self.requests.denied:
            raise NotAuthorized("AccessDeniedException", f"no {operation}", 400, {})
        return await self.transport.call(operation, parameters)
