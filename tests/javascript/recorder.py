"""A proxy in front of a server, which records what the adapter tells it."""

import json
import threading
from contextlib import closing, contextmanager
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs


class Recorder(ThreadingHTTPServer):
    def __init__(self, url):
        super().__init__(("127.0.0.1", 0), _Forwarding)
        self.target = url.removeprefix("http://")
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.callers = []
        """The fields of each caller header."""
        self.outcomes = []

    def sent_by(self, test):
        return [caller for caller in self.callers if caller["test"] == [test]]


class _Forwarding(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if header := self.headers.get("Trinamo-Caller"):
            self.server.callers.append(parse_qs(header))
        if self.path.endswith("/reset") and "outcome" in (fields := json.loads(body)):
            self.server.outcomes.append((fields["test"], fields["outcome"]))
        with closing(HTTPConnection(self.server.target)) as connection:
            connection.request(self.command, self.path, body, dict(self.headers))
            response = connection.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(response.read())

    do_GET = do_POST = do_DELETE = forward  # noqa: N815


@contextmanager
def recording(url):
    with Recorder(url) as recorder:
        thread = threading.Thread(target=recorder.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield recorder
        finally:
            recorder.shutdown()
            thread.join()
