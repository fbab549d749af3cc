"""The measured systems: Trinamo and its peers. Each runs in a process, on loopback and in memory.

The process is stopped when its context manager ends. A peer that is not installed is skipped. `install_peers` installs the
peers in a directory of their own.
"""

import os
import platform
import select
import shlex
import shutil
import socket
import subprocess
import sys
import sysconfig
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import pairwise
from pathlib import Path

import attrs

START_SECONDS_MAX = 20.0
STOP_SECONDS_MAX = 5.0
INSTALL_SECONDS_MAX = 300.0
POLL_SECONDS = 0.05

TRINAMO = "trinamo"
MAIN = ("-m", "trinamo.cli.main")
PEERS = ("dynalite", "dynoxide", "moto")


class BenchmarkFailed(Exception):
    """A system could not be started or measured. The message says why."""


@attrs.frozen
class System:
    """A running server. `pid` is None if the server was not started here."""

    name: str
    host: str
    port: int
    pid: int | None
    calls: str | None = None
    """Its address for `trinamo.client`, `tcp://HOST:PORT`, if it has one."""
    data: Path | None = None
    """Its data directory, if it was started with one."""


def python_build() -> str:
    """Describe this Python. A build with profile-guided optimization (PGO) runs Trinamo considerably faster."""
    flags = " ".join(str(sysconfig.get_config_var(name)) for name in ("CONFIG_ARGS", "PY_CFLAGS_NODIST"))
    has_pgo = "--enable-optimizations" in flags or "-fprofile-use" in flags
    return (
        f"{platform.python_implementation()} {platform.python_version()} ({platform.python_compiler()}), "
        f"built {'with' if has_pgo else 'without'} PGO"
    )


def cache_directory() -> Path:
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "trinamo" / "bench"


def platform_package() -> str:
    """Return the npm package with dynoxide's program for this machine."""
    machine = {"x86_64": "x64", "amd64": "x64", "aarch64": "arm64"}.get(
        platform.machine().lower(), platform.machine()
    )
    return f"@dynoxide/{sys.platform}-{machine}"


def install_peers(directory: Path) -> None:
    """Install all peers, unless the directory has them. Scripts of npm's packages are disabled, since these servers need none."""
    if all(_installed_program(name, directory).exists() for name in PEERS):
        return
    directory.mkdir(parents=True, exist_ok=True)
    npm = [
        "npm",
        "install",
        "--prefix",
        str(directory),
        "--no-fund",
        "--no-audit",
        "--ignore-scripts",
        "--silent",
    ]
    environment = directory / "python"
    for command in (
        [*npm, "dynalite@4", f"{platform_package()}@1"],
        [sys.executable, "-m", "venv", str(environment)],
        [str(environment / "bin" / "pip"), "install", "--quiet", "moto[dynamodb,server]>=5,<6"],
    ):
        try:
            ended = subprocess.run(
                command, stdout=subprocess.DEVNULL, timeout=INSTALL_SECONDS_MAX, check=False
            )
        except FileNotFoundError:
            raise BenchmarkFailed(f"{command[0]} is needed to install the peers") from None
        if ended.returncode:
            raise BenchmarkFailed(f"{command[0]} could not install the peers")


def _installed_program(name: str, directory: Path) -> Path:
    modules = directory / "node_modules"
    return {
        "dynalite": modules / ".bin" / "dynalite",
        "dynoxide": modules / platform_package() / "dynoxide",
        "moto": directory / "python" / "bin" / "moto_server",
    }[name]


def find_peer(name: str, directory: Path) -> str | None:
    """Return the program of a peer, from the cache directory or from PATH; None if it is not installed."""
    installed = _installed_program(name, directory)
    return str(installed) if installed.exists() else shutil.which(installed.name)


def peer_command(name: str, program: str, port: int) -> list[str]:
    match name:
        case "dynalite":
            return [program, "--host", "127.0.0.1", "--port", str(port), "--createTableMs", "0"]
        case "dynoxide":
            return [program, "serve", "--host", "127.0.0.1", "--port", str(port)]
        case "moto":
            return [program, "--host", "127.0.0.1", "--port", str(port)]
        case _:
            raise BenchmarkFailed(f"no such peer: {name}")


def trinamo_command(*flags: str, main: Sequence[str] = MAIN) -> list[str]:
    return [sys.executable, *main, "dev", "--host", "127.0.0.1", "--port", "0", *flags]


@contextmanager
def running(
    command: list[str], environment: Mapping[str, str] | None = None
) -> Iterator[subprocess.Popen[str]]:
    """Run a process, and stop it at the end of the block."""
    process = subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, encoding="utf-8", env=environment
    )
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(STOP_SECONDS_MAX)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
        assert process.stdout is not None
        process.stdout.close()


def command_line(process: subprocess.Popen[str]) -> str:
    assert isinstance(process.args, list)
    return shlex.join(process.args)


def first_line(process: subprocess.Popen[str]) -> str:
    """Return the line that a server prints when it is ready."""
    assert process.stdout is not None
    readable, _, _ = select.select([process.stdout], [], [], START_SECONDS_MAX)
    if not readable:
        raise BenchmarkFailed(f"{command_line(process)} is not ready after {START_SECONDS_MAX:.0f} s")
    line = process.stdout.readline().strip()
    if not line:
        raise BenchmarkFailed(f"{command_line(process)} ended before it was ready")
    return line


@contextmanager
def trinamo(
    *flags: str,
    checkout: Path | None = None,
    main: Sequence[str] = MAIN,
    variables: Mapping[str, str] | None = None,
) -> Iterator[System]:
    """Run Trinamo on a free port, with the source of another checkout if one is given. `main` are Python's arguments."""
    name, environment = source_of(checkout)
    if variables:
        environment = {**(environment or os.environ), **variables}
    with running(trinamo_command(*flags, main=main), environment) as process:
        line = first_line(process)
        host, port = address_of(line.split()[2])
        _, at, calls = line.rstrip(")").partition("calls at ")
        yield System(name, host, port, process.pid, calls if at else None, _data_directory(flags))


def _data_directory(flags: Sequence[str]) -> Path | None:
    words = [word for flag in flags for word in flag.split("=", 1)]
    return next((Path(value) for name, value in pairwise(words) if name == "--data"), None)


def source_of(checkout: Path | None) -> tuple[str, Mapping[str, str] | None]:
    """Return a name for the source of a checkout, and the environment in which Python imports it. None means this source."""
    if checkout is None:
        return TRINAMO, None
    folders = [str(package.parent.resolve()) for package in checkout.glob("*/trinamo")]
    return f"{TRINAMO}@{checkout.resolve().name}", {**os.environ, "PYTHONPATH": os.pathsep.join(folders)}


def address_of(url: str) -> tuple[str, int]:
    host, _, port = url.removeprefix("http://").rstrip("/").rpartition(":")
    if not host or not port.isdecimal():
        raise BenchmarkFailed(f"{url} does not have the form http://HOST:PORT")
    return host, int(port)


@contextmanager
def peer(name: str, program: str) -> Iterator[System]:
    port = free_port()
    with running(peer_command(name, program, port)) as process:
        wait_for_listener(process, port)
        yield System(name, "127.0.0.1", port, process.pid)


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port: int = probe.getsockname()[1]
        return port


def wait_for_listener(process: subprocess.Popen[str], port: int) -> None:
    deadline = time.monotonic() + START_SECONDS_MAX
    while time.monotonic() < deadline and process.poll() is None:
        try:
            socket.create_connection(("127.0.0.1", port), timeout=1).close()
        except OSError:
            time.sleep(POLL_SECONDS)
        else:
            return
    raise BenchmarkFailed(f"{command_line(process)} does not listen")
