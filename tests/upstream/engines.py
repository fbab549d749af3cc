"""Engines on loopback, and Trinamo in front of them."""

import socketserver
import threading
from contextlib import asynccontextmanager, contextmanager

import orjson

from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.server.remote import Remote
from trinamo.testing.in_process import serving


def table(name, **more):
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
        **more,
    }


def key(id_="a"):
    return {"id": {"S": id_}}


def puts(name, count):
    return {"RequestItems": {name: [{"PutRequest": {"Item": key(f"i{n}")}} for n in range(count)]}}


def as_remote(url):
    """The same server by a short form of 127.0.0.1, which the resolver knows and Trinamo does not take for loopback."""
    return url.replace("127.0.0.1", "127.1")


def names(engine):
    return engine.request("ListTables", {})["TableNames"]


def ids(engine, name):
    return sorted(item["id"]["S"] for item in engine.request("Scan", {"TableName": name})["Items"])


@asynccontextmanager
async def front(url, records, field="upstream", **settings):
    """Trinamo with another endpoint. To leave the block without `finish` is what a crash leaves behind."""
    remote = Remote(target=url, records=records, **settings)
    async with serving(Config(shared=True, nodes=1, **{field: remote}), None) as (cluster, _):
        yield cluster


async def error_of(cluster, operation, parameters):
    try:
        answer = await cluster.request(operation, parameters)
    except ApiError as error:
        return error
    raise AssertionError(f"{operation} has succeeded: {answer}")


async def call(cluster, operation, parameters):
    """Return the status and the body as a client gets them."""
    return await cluster.call(operation, orjson.dumps(parameters))


@contextmanager
def scripted(answer):
    """A server that answers `answer(operation, headers)`: a status and a body, "close" or "silence". Yields its URL and what it got."""
    received = []

    class Connection(socketserver.StreamRequestHandler):
        def handle(self):
            while self.rfile.readline():
                lines = iter(self.rfile.readline, b"\r\n")
                headers = dict(line.decode().strip().split(": ", 1) for line in lines)
                if "x-amz-target" not in headers:  # such as a command's request for the home Region
                    self.wfile.write(b"HTTP/1.1 404 X\r\nContent-Length: 0\r\n\r\n")
                    return
                self.rfile.read(int(headers["content-length"]))
                operation = headers["x-amz-target"].partition(".")[2]
                received.append(operation)
                outcome = (200, b'{"TableNames":[]}') if len(received) == 1 else answer(operation, headers)
                if outcome == "close":
                    return
                if outcome != "silence":
                    status, body = outcome
                    self.wfile.write(
                        b"HTTP/1.1 %d X\r\nContent-Length: %d\r\n\r\n%b" % (status, len(body), body)
                    )

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Connection) as server:
        server.daemon_threads = True
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}", received
        finally:
            server.shutdown()
            thread.join()
