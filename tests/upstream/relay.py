"""A Trinamo behind a relay that can reject, lose or rewrite any exchange. Everything runs on loopback, in virtual time."""

import math
from contextlib import asynccontextmanager, suppress
from urllib.parse import urlsplit

import attrs
import orjson
import trio

from cluster.clusters import running
from trinamo.model.requests.errors import ApiError
from upstream.engines import as_remote, front

SIGNED = {
    "Content-Type": "application/x-amz-json-1.0",
    "X-Amz-Date": "20260101T000000Z",
    "Authorization": "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request,"
    " SignedHeaders=host, Signature=0",
}


class Hangup(Exception):
    """Raised by a rule to close the connection without a response."""


@attrs.define
class _Rule:
    operation: str
    respond: object
    times: float
    chosen: object


class Relay:
    """Passes requests to `engine`, unless a rule applies. `received` has the operation and parameters of each."""

    def __init__(self, engine, url):
        self.engine, self.url = engine, url
        self.ask = engine.ask
        self.received = []
        self._rules = []

    def on(self, operation, respond, times=math.inf, chosen=lambda request: True):
        """Let `await respond(request)` return the next responses to an operation, or raise `ApiError` or `Hangup`."""
        self._rules.append(_Rule(operation, respond, times, chosen))

    def reject(self, operation, code, *, status=400, **when):
        async def respond(_):
            raise ApiError(code, "rejected by the relay", status=status)

        self.on(operation, respond, **when)

    def hang_up(self, operation, *, performed=False, **when):
        async def respond(request):
            if performed:
                await self.ask(operation, request)
            raise Hangup

        self.on(operation, respond, **when)

    def show_status(self, status, **when):
        """Describe tables with another status than they have."""

        async def respond(request):
            return {"Table": (await self.ask("DescribeTable", request))["Table"] | {"TableStatus": status}}

        self.on("DescribeTable", respond, **when)

    def clear(self):
        self._rules.clear()
        self.received.clear()

    def count(self, operation):
        return sum(each == operation for each, _ in self.received)

    async def names(self):
        return (await self.ask("ListTables", {}))["TableNames"]

    async def ids(self, name):
        return sorted(each["id"]["S"] for each in (await self.ask("Scan", {"TableName": name}))["Items"])

    async def serve(self, stream):
        with suppress(Hangup, trio.BrokenResourceError):
            while (message := await _receive(stream)) is not None:
                try:
                    status, body = await self._exchange(*message)
                except ApiError as error:
                    status, body = error.status, error.body()
                await stream.send_all(
                    b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%b" % (status, len(body), body)
                )

    async def _exchange(self, first_line, headers, body):
        """Return the status and the body of the response. Raises `ApiError`."""
        return 200, orjson.dumps(await self._respond(headers["x-amz-target"].partition(".")[2], body))

    async def _respond(self, operation, body):
        request = orjson.loads(body)
        self.received.append((operation, request))
        for rule in self._rules:
            if rule.operation == operation and rule.times > 0 and rule.chosen(request):
                rule.times -= 1
                return await rule.respond(request)
        return await self.ask(operation, request)


async def _receive(stream):
    """Return the first line, the headers and the body of the next HTTP message, or None at the end of the stream."""
    received = b""
    async for piece in stream:
        received += piece
        head, ended, body = received.partition(b"\r\n\r\n")
        if ended:
            first, *lines = head.decode().split("\r\n")
            headers = {name.lower(): value for name, value in (line.split(": ", 1) for line in lines)}
            if len(body) >= int(headers.get("content-length", 0)):
                return first, headers, body
    return None


@asynccontextmanager
async def relayed():
    """Yield a `Relay`. The test must have the parameter `autojump_clock`."""
    async with running(nodes=1, shared=True) as engine, trio.open_nursery() as nursery:
        [listener] = await trio.open_tcp_listeners(0, host="127.0.0.1")
        relay = Relay(engine, f"http://127.0.0.1:{listener.socket.getsockname()[1]}")
        await nursery.start(trio.serve_listeners, relay.serve, [listener])
        yield relay
        nursery.cancel_scope.cancel()


class Front:
    """An HTTP client of a Trinamo that has an upstream. It sends each request once."""

    def __init__(self, cluster):
        self._cluster = cluster

    async def call(self, operation, parameters):
        """Return the response, which must be a success."""
        status, body = await self.send(operation, parameters)
        assert status == 200, body
        return body

    async def code(self, operation, parameters):
        """Return the code of the error, or None after a success."""
        status, body = await self.send(operation, parameters)
        return None if status == 200 else body["__type"].rpartition("#")[2]

    async def send(self, operation, parameters):
        return await self._post("/", SIGNED | {"X-Amz-Target": f"DynamoDB_20120810.{operation}"}, parameters)

    async def reset(self, **body):
        """Return the text of the failure, or None after a success."""
        status, response = await self._post("/_trinamo/reset", {"Content-Type": "application/json"}, body)
        return None if status == 200 else str(response)

    async def checkpoint(self):
        """Keep the writes so far, as the pytest plugin does after a fixture."""
        control = self._cluster._control_request
        run = (await control("POST", "runs", {}))["id"]
        return f"/_trinamo/runs/{run}/return"

    async def return_to(self, checkpoint):
        """Return the text of the failure, or None after a success."""
        body = {"checkpoint": 0, "reset": True, "owns_cluster": True}
        status, response = await self._post(checkpoint, {"Content-Type": "application/json"}, body)
        return None if status == 200 else str(response)

    async def _post(self, path, headers, tree):
        address, body = urlsplit(self._cluster.url), orjson.dumps(tree)
        headers = headers | {"Host": address.netloc, "Content-Length": len(body)}
        head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
        async with await trio.open_tcp_stream(address.hostname, address.port) as stream:
            await stream.send_all(f"POST {path} HTTP/1.1\r\n{head}\r\n".encode() + body)
            first, _, response = await _receive(stream)
        return int(first.split()[1]), orjson.loads(response)


@asynccontextmanager
async def in_front_of(relay, records, **settings):
    """Yield a `Front` that treats the relay as another machine, so it guards the tables of others."""
    async with front(as_remote(relay.url), records, **settings) as cluster:
        yield Front(cluster)
