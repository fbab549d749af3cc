"""Runs the cases of cases.toml. `effects.py` and `effects.js` have a function for each effect, which gets the name of its case."""

import re
import socketserver
import threading
import tomllib
from collections import Counter
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import NamedTuple

FOLDER = Path(__file__).parent
NAME = re.compile(r"[a-z_]+_in_(?:ordinary|repeat|rerun)")
ENDINGS = ".txt", ".log", ".log.2026-01-31"


class Case(NamedTuple):
    effect: str
    phase: str
    verdict: str

    def __str__(self):
        return f"{self.effect}_in_{self.phase}"


CASES = [
    Case(effect, phase, verdict)
    for effect, verdicts in tomllib.loads((FOLDER / "cases.toml").read_text(encoding="utf-8")).items()
    for phase, verdict in verdicts.items()
]


class Outcome(NamedTuple):
    output: str
    files: dict
    messages: Counter

    def of(self, case):
        """Return what the run has left of a case."""
        files = {name: text for name, text in self.files.items() if str(case) in name}
        return files, self.messages[str(case)]


@contextmanager
def collector():
    """Yield the variables that name an HTTP server and a UDP server, and the list of what they receive."""
    received = []

    class Web(BaseHTTPRequestHandler):
        def do_POST(self):
            received.append(self.path + self.rfile.read(int(self.headers.get("Content-Length", 0))).decode())
            self.send_response(200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    def on_datagram(request, *_):
        received.append(request[0].decode())

    address = "127.0.0.1", 0
    with ThreadingHTTPServer(address, Web) as web, socketserver.UDPServer(address, on_datagram) as udp:
        for each in web, udp:
            threading.Thread(target=each.serve_forever, args=[0.01], daemon=True).start()
        yield {"WEB_PORT": str(web.server_port), "UDP_PORT": str(udp.server_address[1])}, received
        for each in web, udp:
            each.shutdown()


def outcome_in(folder, temporary, run):
    """Give each case its old files, and call `run` with the variables of the servers. It returns the output."""
    (outside := folder / "outside").mkdir()
    for case in CASES:
        for path in (temporary / f"{case}.txt", *(outside / f"{case}{each}" for each in ENDINGS)):
            path.write_text("old\n", encoding="utf-8")
    with collector() as (variables, received):
        output = run(**variables)
    paths = [*outside.iterdir(), *temporary.glob("*_in_*")]
    files = {
        str(each.relative_to(folder)): each.is_file() and each.read_text(encoding="utf-8") for each in paths
    }
    return Outcome(output, files, Counter(name for each in received for name in set(NAME.findall(each))))


def check(case, plain, chaos, with_findings):
    """Compare the runs without and with chaos. `with_findings` has the names of the cases whose bug was found."""
    files, messages = plain.of(case)
    if case.phase == "ordinary" and case.effect != "use_temporary_folder":
        assert (
            messages
            or any(text != "old\n" for text in files.values())
            or case.effect.startswith(("delete", "move"))
        )
    assert chaos.of(case) == (files, messages), chaos.output

    listed = re.search(r"with side effects:\n(.*?)mock each effect", chaos.output, re.DOTALL)
    assert listed, chaos.output
    holds = {"named": str(case) in NAME.findall(listed[1]), "examined": str(case) in with_findings}
    holds["withheld"] = any(holds.values())
    assert holds[case.verdict], chaos.output
