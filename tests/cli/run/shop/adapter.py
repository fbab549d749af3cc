"""A test runner and a client for `test_chaos.py`, as small as an adapter for another language.

`ADAPTER` lists what it tells the server: `sandboxes`, `outcomes`, `header`. With `resets`, all tests run, in one sandbox.
With `marks`, only the tests' own requests have the header. With `threads`, no write names its call.
"""

import json
import os
import socket
import sys
from urllib.parse import urlencode

TELLS = os.environ.get("ADAPTER", "sandboxes outcomes header").split()
_state = {"key": "test", "test": "", "entry": None, "call": 0, "table": "shop"}


class Failure(Exception):
    @property
    def code(self):
        return self.args[0]


def _http(method, path, body, headers):
    """`http.client` would double the time of an execution."""
    host, port = os.environ["TRINAMO_URL"].removeprefix("http://").split(":")
    payload = json.dumps(body)
    headers = {"Host": f"{host}:{port}", "Connection": "close", "Content-Length": len(payload), **headers}
    head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    with socket.create_connection((host, int(port))) as connection:
        connection.sendall(f"{method} {path} HTTP/1.1\r\n{head}\r\n{payload}".encode())
        response = connection.makefile("rb").read()
    return int(response.split()[1]), json.loads(response.partition(b"\r\n\r\n")[2])


def control(method, path, **body):
    status, response = _http(method, f"/_trinamo/{path}", body, {"Content-Type": "application/json"})
    assert status == 200, response
    return response


def _caller():
    frame, frames = sys._getframe(), []
    while not os.path.basename(frame.f_code.co_filename).startswith("test_"):
        if frame.f_code.co_filename != __file__:
            frames.append(frame)
        frame = frame.f_back
    if frames and frames[-1] is not _state["entry"]:
        _state.update(entry=frames[-1], call=_state["call"] + 1)
    lines = [
        ("at", f"{os.path.relpath(f.f_code.co_filename)}:{f.f_lineno}:{f.f_code.co_name}") for f in frames
    ]
    return urlencode(
        [
            ("test", _state["test"]),
            ("call", "{test} {call}".format(**_state)) if frames else ("test-code", 1),
            *lines,
        ]
    )


def send(operation, **parameters):
    """Send a request to the table `shop`. Like an SDK, it retries after a 500 or a throttle."""
    headers = {
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Authorization": f"AWS4-HMAC-SHA256 Credential={_state['key']}/20260101/{os.environ['AWS_REGION']}/dynamodb/aws4_request,"
        " SignedHeaders=host, Signature=0",
        **({"Trinamo-Caller": _caller()} if "header" in TELLS else {}),
    }
    if "marks" in TELLS and "test-code" in _caller():
        headers["Trinamo-Caller"] = "test-code=1"
    if "threads" in TELLS and operation not in ("GetItem", "Query", "Scan"):
        headers["Trinamo-Caller"] = "&".join(
            each for each in _caller().split("&") if not each.startswith("call=")
        )
    if operation == "TransactWriteItems":
        parameters.setdefault("ClientRequestToken", os.urandom(16).hex())
    elif not operation.startswith("Batch"):
        parameters["TableName"] = _state["table"]
    for _ in range(3):
        status, response = _http("POST", "/", parameters, headers)
        if status == 200:
            return response
        code = response["__type"].rpartition("#")[2]
        if status < 500 and "Thr" not in code:
            break
    raise Failure(code)


def item(**values):
    return {name: {"N": str(each)} if isinstance(each, int) else {"S": each} for name, each in values.items()}


def values(**given):
    return {"ExpressionAttributeValues": {f":{name}": each for name, each in item(**given).items()}}


def main(module):
    """Run the tests of a module: those that the arguments name, or all."""
    names = sys.argv[1:] or [name for name in module if name.startswith("test_")]
    if "TRINAMO_TESTS" in os.environ and "resets" not in TELLS:
        with open(os.environ["TRINAMO_TESTS"]) as file:
            names = sorted(set(names) & set(json.load(file)))
    status = 0
    for name in names:
        _state.update(test=name, call=0, entry=None)
        if "sandboxes" in TELLS or ("resets" in TELLS and name == names[0]):
            sandbox = control("POST", "sandboxes", name=name, advice=False)
            _state.update(key=sandbox["AccessKeyId"], sandbox=sandbox["id"])
        try:
            module[name]()
            outcome = "passed"
        except Exception as error:  # noqa: BLE001  # it fails the test
            outcome, status = "failed", 1
            print(name, "failed:", repr(error))
        if "resets" in TELLS:
            control("POST", f"sandboxes/{sandbox['id']}/reset", outcome=outcome, test=name)
        elif "sandboxes" in TELLS:
            control(
                "DELETE", f"sandboxes/{sandbox['id']}", **{"outcome": outcome} if "outcomes" in TELLS else {}
            )
    sys.exit(status)
