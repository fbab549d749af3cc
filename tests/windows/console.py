"""Runs a command in a console of its own, and presses Ctrl-C there."""

import ctypes
import shutil
import subprocess
import sys
import threading
from contextlib import contextmanager

SECONDS_MAX = 300
# A process can send Ctrl-C only to its own console.
_PRESS = """
import ctypes, os, signal, sys
signal.signal(signal.SIGINT, lambda *_: None)
kernel = ctypes.windll.kernel32
kernel.FreeConsole()
is_sent = kernel.AttachConsole(int(sys.argv[1])) and kernel.GenerateConsoleCtrlEvent(signal.CTRL_C_EVENT, 0)
os._exit(0 if is_sent else 1)
"""


def trinamo(*arguments):
    """Return a command with the program that pip has installed."""
    return [shutil.which("trinamo"), *arguments]


@contextmanager
def in_console(command):
    """Yield the process. Its stderr is part of its stdout."""
    ctypes.windll.kernel32.SetConsoleCtrlHandler(None, False)  # children inherit that Ctrl-C is ignored
    with subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        encoding="utf-8",
        creationflags=subprocess.CREATE_NO_WINDOW,
    ) as process:
        limit = threading.Timer(SECONDS_MAX, process.kill)
        limit.start()
        try:
            yield process
        finally:
            limit.cancel()
            process.kill()


def press_ctrl_c(process):
    """Return the exit status and the rest of the output."""
    subprocess.run([sys.executable, "-S", "-c", _PRESS, str(process.pid)], check=True)
    output, _ = process.communicate(timeout=SECONDS_MAX)
    return process.returncode, output
