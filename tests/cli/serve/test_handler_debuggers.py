"""A real debugger holds a handler past its timeout, and the record is then processed once."""

import itertools
import json
import re
import socket
import subprocess
from contextlib import contextmanager
from pathlib import Path

import pytest

from cli.serve.test_python_handlers import WAIT_S, ride, wait_for_output, write
from dynamodb.support.server import is_running, wait_until
from javascript.handler_project import call, running, status_of
from toolchains import needs

pytestmark = pytest.mark.slow

NOTE = "Fares | (calls have no timeout under a debugger)\n"
HOLD_S = 2.2  # more than two timeouts
PYTHON = """import os, threading, debugpy
print("port", debugpy.listen(0)[1], "pid", os.getpid())
debugpy.wait_for_client()
def handler(event, context):
    print("left", context.get_remaining_time_in_millis())
    if "hang" in str(event):
        threading.Event().wait()
    while "loop" in str(event) and context.get_remaining_time_in_millis() > 900:
        pass
"""
NODE = """exports.handler = async (event, context) => {
  if (event.Records[0].dynamodb.Keys.id.S === "exit") process.exit(7);
  debugger;
  console.log("left", context.getRemainingTimeInMillis());
};"""
LISTENING = """require("inspector").open(0, "127.0.0.1");
exports.handler = async (event, context) => {
  if (event.Records[0].dynamodb.Keys.id.S === "hang") await new Promise(() => setInterval(() => {}, 1000));
  while (context.getRemainingTimeInMillis() > 950);
};"""


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.delenv("VIRTUAL_ENV", raising=False)


class Editor:
    """A client of the Debug Adapter Protocol."""

    def __init__(self, stream):
        self._stream = stream
        self._numbers = itertools.count(1)

    def send(self, command, **arguments):
        request = {"seq": next(self._numbers), "type": "request", "command": command, "arguments": arguments}
        text = json.dumps(request)
        self._stream.write(f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
        self._stream.flush()

    def receive(self, name):
        while True:
            size = int(self._stream.readline().split()[1])
            message = json.loads(self._stream.read(len("\r\n") + size))
            assert message.get("success", True), message
            if name in (message.get("event"), message.get("command")):
                return message.get("body")

    def request(self, command, **arguments):
        self.send(command, **arguments)
        return self.receive(command)


@contextmanager
def attached(port):
    with socket.create_connection(("127.0.0.1", port), WAIT_S) as peer, peer.makefile("rwb") as stream:
        editor = Editor(stream)
        editor.request("initialize", adapterID="debugpy")
        editor.send("attach", justMyCode=True)
        editor.receive("initialized")
        source = {"path": str(Path("fare code/app.py").resolve())}
        editor.request("setBreakpoints", source=source, breakpoints=[{"line": 5}])
        editor.send("configurationDone")
        yield editor


def port_and_pid(server, starts):
    wait_until(lambda: server.complaints().count("| port ") == starts, "debugpy listens", WAIT_S)
    return map(int, re.findall(r"port (\d+) pid (\d+)", server.complaints())[-1])


def assert_processed_once(server):
    wait_until(lambda: status_of(server)["records"], "the call has ended", WAIT_S)
    assert [status_of(server)[each] for each in ("calls", "records", "discarded")] == [1, 1, 0]
    assert re.findall(r"\| left (\d+)", server.complaints()) == ["1000"]


def test_a_python_handler_has_no_timeout_while_debugpy_is_attached():
    write("fare code/app.py", PYTHON)
    with running("--nodes", "1", timeout_s=1) as server:
        ride(server, "a")
        port, _ = port_and_pid(server, starts=1)
        with attached(port) as editor:
            thread = editor.receive("stopped")["threadId"]
            frame = editor.request("stackTrace", threadId=thread)["stackFrames"][0]["id"]
            editor.request("evaluate", expression=f"threading.Event().wait({HOLD_S})", frameId=frame)
            editor.request("continue", threadId=thread)
            assert_processed_once(server)
            ride(server, "loop")
            editor.request("continue", threadId=editor.receive("stopped")["threadId"])
            wait_until(lambda: status_of(server)["records"] == 2, "the loop has ended", WAIT_S)
            editor.request("disconnect")
        assert call(server, "hang")[1][-1] == "Task timed out after 1.00 seconds"

        ride(server, "b")
        port, pid = port_and_pid(server, starts=2)
        with attached(port) as editor:
            editor.receive("stopped")
            assert server.complaints().count(NOTE) == 1
            server.kill()
            wait_until(lambda: not is_running(pid), "the paused handler has ended", WAIT_S)


@needs("node")
def test_a_node_handler_has_no_timeout_under_the_inspector():
    write("fare code/app.js", NODE)
    with running("--nodes", "1", timeout_s=1, node_options="--inspect-brk=0") as server:
        ride(server, "a")
        wait_for_output(server, "Debugger listening")
        address = re.search(r"ws://([\d.:]+)", server.complaints())[1]
        command = "env", "NODE_OPTIONS=", "node", "inspect", address
        log = Path("debugger.log")
        with (
            log.open("w") as output,
            subprocess.Popen(command, stdin=subprocess.PIPE, stdout=output) as client,
        ):

            def enter(line, after):
                wait_until(lambda: re.search(after, log.read_text()), f"the debugger shows {after}", WAIT_S)
                client.stdin.write(f"{line}\n".encode())
                client.stdin.flush()

            try:
                enter("cont", after=r"(?s)Break on start.*debug> ")
                hold = f"Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, {HOLD_S * 1000})"
                enter(f"exec {hold}", after=r"app\.js:3")
                enter("cont", after="timed-out")
                assert_processed_once(server)
                assert call(server, "exit")[1][-1] == "The handler's process exited with status 7"
            finally:
                client.kill()
        assert server.complaints().count(NOTE) == 1


@needs("node")
def test_an_inspector_without_a_debugger_keeps_the_timeout():
    write("fare code/app.js", LISTENING)
    with running("--nodes", "1", timeout_s=1) as server:
        assert call(server, "loop")[0]
        assert NOTE not in server.complaints()
        address = re.search(r"ws://([\d.:]+)", server.complaints())[1]
        command = "env", "NODE_OPTIONS=", "node", "inspect", address
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL) as client:
            try:
                wait_for_output(server, NOTE)
                assert call(server, "attached")[0]
            finally:
                client.kill()
        assert call(server, "hang")[1][-1] == "Task timed out after 1.00 seconds"
