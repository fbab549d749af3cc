"""`trinamo dev` tells a person about its console. Programs get only the ready line."""

import os
import subprocess

import pytest
from click.testing import CliRunner

from cli.serve.test_dev import COMMAND, READY
from trinamo.cli.serve.dev import dev


def test_the_help_names_the_console():
    assert "web console" in " ".join(CliRunner().invoke(dev, ["--help"]).output.split())


@pytest.mark.slow
def test_a_terminal_gets_the_address_of_the_console():
    ours, theirs = os.openpty()
    command = [*COMMAND, "--port", "0", "--nodes", "1"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=theirs, text=True) as process:
        try:
            ready = READY.fullmatch(process.stdout.readline())
        finally:
            process.terminate()
        assert process.stdout.read() == ""
    os.write(theirs, b"the end\n")  # the terminal stays open, so that it keeps its text
    shown = b""
    while b"the end" not in shown:
        shown += os.read(ours, 4096)
    os.close(theirs)
    os.close(ours)
    assert f"trinamo: the web console is at {ready['url']}" in shown.decode().splitlines()
