"""Ctrl-C ends a command, which says what the server still does."""

import signal
import socket
import subprocess
import sys

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform == "win32", reason="it sends SIGINT")]


@pytest.mark.parametrize(
    ("command", "work"),
    [
        ("restore s1-0", "the restore"),
        ("reset", "the reset"),
        ("nodes remove n4", "the removal of n4"),
        ("table delete books --region us-east-1", "the deletion of books"),
        ('item put books {"id":"a"} --region us-east-1', "the write"),
        ("scan books --region us-east-1", None),
        ("clock", None),
    ],
)
def test_an_interrupted_change_says_that_it_goes_on(command, work):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        with (
            subprocess.Popen(
                [sys.executable, "-m", "trinamo.cli.main", *command.split(), "--endpoint", url],
                stderr=subprocess.PIPE,
                encoding="utf-8",
                preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
            ) as process,
            silent.accept()[0] as connection,
        ):
            connection.recv(1)
            process.send_signal(signal.SIGINT)
            said = process.communicate()[1].strip()
    assert process.returncode == 130
    assert f"it goes on with {work}" in said if work else not said
