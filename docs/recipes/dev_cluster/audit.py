"""The stream handler of docs/server/dev-cluster.md, with a server that passes Trinamo's events to it."""

# ruff: noqa: T201

import json
from http.server import BaseHTTPRequestHandler, HTTPServer


def handler(event, context):
    for record in event["Records"]:
        print(record["eventName"], record["dynamodb"]["Keys"], flush=True)


class Invocation(BaseHTTPRequestHandler):
    def do_POST(self):
        handler(json.loads(self.rfile.read(int(self.headers["Content-Length"]))), None)
        self.send_response(200)
        self.end_headers()


if __name__ == "__main__":
    HTTPServer(("127.0.0.1", 9000), Invocation).serve_forever()
