"""The command, the server, the plugin and the scripts work without what only Linux has, as on macOS."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import serving

ROOT = Path(__file__).parents[2]

# Python imports this in every process. Trio and asyncio have chosen their means for this machine before they are removed.
SITECUSTOMIZE = r"""
import os, re, resource, select, selectors, signal, socket, sys, time, trio, types

selectors.select = trio._core._io_epoll.select = types.SimpleNamespace(**vars(select))
LINUX_ONLY = {
    select: r"epoll|EPOLL.*|POLLRDHUP",
    os: r"sched_[gs]et(affinity|param|scheduler)|fdatasync|pipe2|posix_f.*|memfd_create|eventfd.*|getrandom|splice"
    r"|copy_file_range|waitid|.etres.id|.*xattr|O_(DIRECT|NOATIME|PATH)",
    socket: r"TCP_(USER_TIMEOUT|KEEPIDLE|QUICKACK|CORK|DEFER_ACCEPT)|SOCK_(NONBLOCK|CLOEXEC)|MSG_MORE|SO_PEERCRED",
    signal: r"SIGRT.*|SIGPWR|sigtimedwait|sigwaitinfo|pidfd_send_signal",
    resource: r"prlimit|RUSAGE_THREAD",
    time: r"CLOCK_(BOOTTIME|TAI)|pthread_getcpuclockid",
}
for module, pattern in LINUX_ONLY.items():
    for name in [each for each in dir(module) if re.fullmatch(pattern, each)]:
        delattr(module, name)


def hide_proc(event, arguments):
    if event == "open" and str(arguments[0]).startswith(("/proc/", "/sys/")):
        raise FileNotFoundError(arguments[0])


sys.addaudithook(hide_proc)
"""

EVERY_MODULE_AND_HELP = """
import importlib, pathlib, select
from trinamo.cli.main import run

assert not hasattr(select, "epoll")
for folder in "runtime", "actors", "client", "tools":
    for file in pathlib.Path(folder, "trinamo").rglob("[!_]*.py"):
        if file.name != "containers.py":  # it needs an extra that the tests do not have
            importlib.import_module(".".join(file.with_suffix("").parts[1:]))
assert run(["--help"]) == run(["bench", "--help"]) == 0
"""


@pytest.fixture(autouse=True)
def _other_system(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    if sys.platform == "linux":
        (tmp_path / "sitecustomize.py").write_text(SITECUSTOMIZE)
        monkeypatch.setenv("PYTHONPATH", str(tmp_path), prepend=os.pathsep)


def python(*arguments: str, folder: Path = ROOT) -> str:
    ended = subprocess.run(
        [sys.executable, *arguments], cwd=folder, capture_output=True, text=True, timeout=300, check=False
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


@pytest.mark.slow
def test_every_module_can_be_imported_and_the_help_is_shown() -> None:
    assert "Start with:" in python("-c", EVERY_MODULE_AND_HELP)


@pytest.mark.slow
@pytest.mark.parametrize("flags", [(), pytest.param(("--processes",), marks=pytest.mark.soak)], ids=str)
def test_a_server_with_a_data_directory_answers(tmp_path: Path, flags: tuple[str, ...]) -> None:
    item = {"pk": {"S": "a"}, "sk": {"N": "1"}}
    with serving("--data", str(tmp_path / "data"), *flags) as server:
        client = connect(server.url)
        create_table(client, "tab", sort_type="N")
        client.put_item(TableName="tab", Item=item)
        assert client.get_item(TableName="tab", Key=item)["Item"] == item
        assert server.stop() == 0, server.complaints()


@pytest.mark.slow
def test_the_fixtures_and_the_client_work(tmp_path: Path) -> None:
    (tmp_path / "test_a.py").write_text(
        "import asyncio\n\ndef test_a(dynamodb):\n"
        "    assert asyncio.run(dynamodb.call('ListTables', {})) == {'TableNames': []}\n"
    )
    assert "1 passed" in python("-m", "pytest", "-q", "-p", "no:cacheprovider", folder=tmp_path)


def test_the_script_of_the_tests_counts_the_cores() -> None:
    [program] = re.findall(r'^cores=\$\(.* -c "(.*)"\)$', (ROOT / "tools/test").read_text(), re.MULTILINE)
    assert int(python("-c", program)) >= 1


@pytest.mark.slow
def test_both_scripts_run(tmp_path: Path) -> None:
    """In a project with one test, whose `.venv` passes everything on to this Python."""
    project = tmp_path.resolve() / "project"
    for folder in "tools", "tests", ".venv/bin":
        (project / folder).mkdir(parents=True)
    for name in "dev", "test", "environment.sh", "environment.py":
        shutil.copy2(ROOT / "tools" / name, project / "tools")
    for name, module in ("python", ""), ("pytest", "-m pytest"), ("trinamo", "-m trinamo.cli.main"):
        (project / ".venv/bin" / name).write_text(f'#!/bin/sh\nexec "{sys.executable}" {module} "$@"\n')
        (project / ".venv/bin" / name).chmod(0o755)
    (project / "pyproject.toml").write_text('[tool.pytest.ini_options]\nmarkers = ["slow"]\n')
    (project / "requirements.lock").write_text("# nothing\n")
    (project / "tests/test_a.py").write_text(
        "import pytest, select\n\n@pytest.mark.slow\ndef test_a():\n    assert not hasattr(select, 'epoll')\n"
    )
    python(
        "-c",
        "import environment as e; e.write_stamps('test'); exit(e.prepare('test'))",
        folder=project / "tools",
    )
    for command, shown in (["dev", "--help"], "--durability"), (["test", "--slow", "-n", "0"], "1 passed"):
        script = [project / "tools" / command[0], *command[1:]]
        ended = subprocess.run(script, capture_output=True, text=True, timeout=300, check=False)
        assert (ended.returncode, shown in ended.stdout) == (0, True), ended.stdout + ended.stderr
