"""The tests of `app.py`. It runs under the name `test_office.py`."""

import json
import os
import signal
import sys
from pathlib import Path

import app
import watcher
from adapter import item, send
from watcher import call, effect

IS_HIDDEN = "TRINAMO_SKIPPED_TESTS" in os.environ
REPORT = Path("out/results.xml")


def new(sk, **attributes):
    send("PutItem", Item=item(pk="ann", sk=sk, **attributes))
    return "ann"


def prepares():
    effect("writes to settings.json")


def pays():
    call(app.pay, "ann")


def takes():
    call(app.take, new("product", stock=5))


def pays_and_credits():
    call(app.pay, "bob")
    call(app.credit, new("wallet", cents=10))


def looks():
    effect("starts docker", owner="with docker")
    call(app.profile, new("user"), obstacle="entry")


def lists():
    new("a")
    call(app.orders, new("b"))


def ships():
    new("a")
    call(app.ship, new("b"))


def audits():
    new("a")
    call(app.audit, new("b"))


def fails():
    raise AssertionError


def fails_when_hidden():
    assert not IS_HIDDEN
    call(app.profile, new("user"))


def is_slow_when_hidden():
    call(app.credit, new("wallet", cents=10))
    assert not IS_HIDDEN, "Test timed out in 5000ms."


def reports():
    REPORT.parent.mkdir(exist_ok=True)
    REPORT.write_text(f"<testsuite hidden='{IS_HIDDEN}'/>")
    with open(os.environ["GITHUB_STEP_SUMMARY"], "a") as file:
        file.write("1 passed\n")
    takes()


def crashes():
    reports()
    if IS_HIDDEN:
        print("\x1b[31mout of memory\x1b[0m \x1b]0;title\x07", flush=True)
        os._exit(7)


def hangs():
    reports()
    if IS_HIDDEN:
        signal.pause()


def is_interrupted():
    reports()
    if IS_HIDDEN:
        os.kill(os.getppid(), signal.SIGTERM)
        signal.pause()


def hands_over():
    """Stands for pytest's plugin, which leaves the result that the variable RESULT has."""
    takes()
    if folder := os.environ.get("TRINAMO_HANDOVER"):
        watcher.log("options", os.environ["PYTEST_ADDOPTS"])
        effect("writes to a log", allowed=True, owner="another test")
        if "RESULT" not in os.environ:
            print("ImportError: no plugin")
            sys.exit(4)
        Path(folder, "1.json").write_text(os.environ["RESULT"])
        assert "findings" not in json.loads(os.environ["RESULT"])


watcher.main(globals())
