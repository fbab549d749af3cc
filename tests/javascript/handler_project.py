"""A server whose function `Fares` is a Node.js handler in the working directory. Each record gets one call."""

import json
import os
from contextlib import contextmanager
from pathlib import Path

import pytest

from cli.serve.test_python_handlers import TEMPLATE, WAIT_S, ride, write
from dynamodb.support.server import serving, wait_until

# Even if the redirect fails, no request can leave this machine.
NO_DNS = 'require("dns").lookup = (host) => { throw new Error(`looked up ${host}`); };'


@contextmanager
def running(*flags, timeout_s=50, node_options=""):
    settings = "BatchSize: 1, MaximumRetryAttempts: 0, FunctionResponseTypes: [ReportBatchItemFailures]"
    write(
        "template.yaml",
        TEMPLATE.replace("BatchSize: 1", settings).replace("Timeout: 20", f"Timeout: {timeout_s}"),
    )
    write("no_dns.cjs", NO_DNS)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("NODE_OPTIONS", f"--require {json.dumps(os.path.abspath('no_dns.cjs'))} {node_options}")
        patch.setenv("XDG_STATE_HOME", str(Path("state").resolve()))
        for name in "AWS_REGION", "AWS_DEFAULT_REGION":
            patch.delenv(name, raising=False)
        with serving("--init", "template.yaml", "--function", "Fares", *flags) as server:
            yield server


def status_of(server):
    return server.view("triggers")["triggers"][0]


def call(server, key="a"):
    """Return whether the call for a new record has succeeded, and the lines that it has printed."""

    def counts():
        status = status_of(server)
        return status["records"], status["discarded"]

    before, start = counts(), len(server.complaints())
    ride(server, key)
    wait_until(lambda: counts() != before, "the call has ended", WAIT_S)
    lines = server.complaints()[start:].splitlines()
    return counts()[1] == before[1], [
        each.removeprefix("Fares | ") for each in lines if each.startswith("Fares | ")
    ]
