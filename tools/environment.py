"""Sets up the project's virtual environment, `.venv`, and locks its versions. It needs only Python 3.11 or newer.

`tools/dev` and `tools/test` compare a stamp file to see whether `.venv` is ready, and run this script if it is not.

1. The stamp has the path of the project and the contents of `pyproject.toml` and `requirements.lock` at the time of the
   installation. It is written last, so an interrupted set-up is repeated.
2. A file lock prevents two set-ups at the same time. A process that waited for it checks the stamp again.
3. Nothing is written to stdout, which belongs to the following command. Progress goes to stderr.
4. uv installs the packages of the tests, because it is several times faster than pip. It does not read pip's settings. So
   pip does the work if those settings may choose another index, and also if uv fails.
"""

import contextlib
import fcntl
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
import tomllib
import venv
from collections.abc import Iterator
from pathlib import Path
from typing import TextIO

ROOT = Path(__file__).resolve().parent.parent
VENV = ROOT / f".venv{os.environ.get('TRINAMO_VENV_SUFFIX', '')}"
PYTHON = VENV / "bin" / "python"
LOCK = ROOT / "requirements.lock"
PROJECT = ROOT / "pyproject.toml"
# Each purpose also has the packages of those before it.
PURPOSES = {"dev": "tools/dev", "quick": "the quick tests", "test": "all tests, the checks and the website"}
PROGRESS_SECONDS = 5
UV = "uv==0.14.0"
# These settings of pip neither replace the index nor choose how to reach it.
HARMLESS_PIP_SETTINGS = {
    "break-system-packages", "cache-dir", "cert", "config-file", "default-timeout", "disable-pip-version-check",
    "find-links", "no-cache-dir", "no-input", "progress-bar", "require-virtualenv", "retries", "root-user-action", "timeout",
}  # fmt: skip

LOCK_HEADER = """\
# Every package of the development environment, at the version that the checks ran with. Each command
# installs those that it needs. To renew it:  python3 tools/environment.py lock
"""
# Packages that are not part of the environment.
UNLOCKED = {"pip", "py-spy", "setuptools", "wheel", "trinamo"}
NEWEST_PYTHON = (3, 14)  # that has a wheel of each locked version, as in tools/environment.sh and .ci/run
# On a newer Python, pip chooses the versions of these packages. The locked ones would take minutes to compile.
UNLOCKED_ON_NEWER_PYTHON = {"numpy"}

Command = list[str | Path]


def main() -> int:
    match sys.argv[1:]:
        case ["lock"]:
            return write_lock()
        case [purpose] if purpose in PURPOSES:
            return prepare(purpose)
        case _:
            return complain("usage: tools/environment.py dev|quick|test|lock")


def prepare(purpose: str) -> int:
    """Set up `.venv` for `purpose`, unless it is ready."""
    with open(f"{VENV}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if is_ready(purpose):
            return 0
        say(f"setting up {VENV.name} for {PURPOSES[purpose]} (once)")
        return make_environment() or install(purpose, pins()) or write_stamps(purpose)


def is_ready(purpose: str) -> bool:
    stamp = stamp_path(purpose)
    return PYTHON.exists() and stamp.exists() and stamp.read_text(encoding="utf-8") == stamp_text()


def stamp_path(purpose: str) -> Path:
    return VENV / f".stamp-{purpose}"


def stamp_text() -> str:
    """Return the text that `tools/environment.sh` compares. Like a shell's `$(<file)`, it has no trailing newlines."""
    return (
        "\n".join(
            [
                str(ROOT),
                PROJECT.read_text(encoding="utf-8").rstrip("\n"),
                LOCK.read_text(encoding="utf-8").rstrip("\n"),
            ]
        )
        + "\n"
    )


def make_environment() -> int:
    if PYTHON.exists() and (has_pip() or add_pip()):
        return 0
    if VENV.exists():
        shutil.rmtree(VENV)
    try:
        venv.create(VENV, with_pip=True, prompt="trinamo")
    except subprocess.CalledProcessError:
        shutil.rmtree(VENV, ignore_errors=True)
        return complain(
            "this Python cannot create virtual environments (on Debian: apt-get install python3-venv)"
        )
    return 0


def has_pip() -> bool:
    return succeeds("pip", "install", "--help")


def add_pip() -> bool:
    """An interrupted set-up leaves no pip, or a part of it. An environment that uv has made has none either."""
    return succeeds("ensurepip") and has_pip()


def succeeds(*module: str) -> bool:
    return subprocess.run([PYTHON, "-m", *module], capture_output=True, check=False).returncode == 0


def install(purpose: str, versions: list[str]) -> int:
    constraints = VENV / "constraints.txt"
    constraints.write_text("\n".join(versions) + "\n", encoding="utf-8")
    flags = ["--constraint", str(constraints)]
    if purpose != "dev":  # the tests import few of these modules, and cache the bytecode of those
        flags.append("--no-compile")
    unfinished = VENV / ".installing"
    was_interrupted = unfinished.exists()
    if was_interrupted:  # a package may have its metadata, but not all its files
        flags.append("--ignore-installed")
    unfinished.touch()
    with contextlib.ExitStack() as stack:
        uv = None
        if purpose != "dev":  # its few packages are not worth the download of uv
            stack.enter_context(start_compiling())
            uv = None if was_interrupted else stack.enter_context(temporary_uv())
        status = install_packages(uv, *flags, "--editable", str(ROOT), *requirements(purpose))
        if status == 0 and purpose == "quick":
            status = install_packages(uv, *flags, "--no-deps", *group("datasets"))
            wheel = *flags, "--only-binary", ":all:", *group("ion")
            if status == 0 and not (uv_installs(uv, *wheel) or succeeds("pip", "install", *wheel)):
                say(
                    "trinamo: amazon-ion was not installed from a wheel, so only tools/test --slow runs its tests"
                )
    if status == 0 or not was_interrupted:
        unfinished.unlink()
    remedy = f"run the command again, or delete {VENV.name} to start over"
    return status and complain(f"pip install failed: {remedy}")


@contextlib.contextmanager
def temporary_uv() -> Iterator[Command | None]:
    """Yield uv's command to install packages, or None if pip must do that. uv stays out of `.venv`, where tests would find it."""
    settings = pip_settings()
    with tempfile.TemporaryDirectory(prefix="trinamo-uv-") as folder:
        program = Path(folder, "bin", "uv")
        if all(name in HARMLESS_PIP_SETTINGS for name, _ in settings):
            flags = "--no-input", "--no-compile", "--only-binary=:all:"
            succeeds("pip", "install", *flags, "--target", folder, UV)
        links = (link for name, value in settings if name == "find-links" for link in value.split())
        # pip ignores a missing folder, but uv would fail.
        found = [f"--find-links={link}" for link in links if "://" in link or os.path.exists(link)]
        command: Command = [
            program,
            "pip",
            "install",
            "--no-config",
            "--no-cache",
            "--python",
            PYTHON,
            *found,
        ]
        yield command if os.access(program, os.X_OK) else None


def pip_settings() -> list[tuple[str, str]]:
    """Return the names and values of pip's settings, from all its files and variables."""
    command = [str(PYTHON), "-m", "pip", "config", "list"]
    listed = subprocess.run(command, capture_output=True, encoding="utf-8", errors="replace", check=False)
    # A line is such as `global.index-url='...'`, or `:env:.index-url='...'` for a variable.
    settings = re.findall(r"^[^=\n]*\.([\w-]+)=['\"](.*)['\"]$", listed.stdout, re.MULTILINE)
    return [(name, value.replace("\\n", " ")) for name, value in settings]


def install_packages(uv: Command | None, *arguments: str) -> int:
    if uv_installs(uv, *arguments):
        return 0
    if uv is not None:
        say("  uv has failed, so pip takes over")
    quiet = "--disable-pip-version-check", "--no-input", "--no-python-version-warning"
    # With --quiet twice, pip prints only errors and no warnings about the machine's configuration.
    command: Command = [PYTHON, "-m", "pip", *quiet, "install", "--quiet", "--quiet", *arguments]
    return run_installer("pip", command, sys.stderr)


def uv_installs(uv: Command | None, *arguments: str) -> bool:
    """Return whether uv has installed the packages. It prints no error, because pip then tries the same."""
    try:
        return uv is not None and run_installer("uv", [*uv, *arguments], subprocess.DEVNULL) == 0
    except OSError:  # this system cannot run that build of uv
        return False


def start_compiling() -> subprocess.Popen[bytes]:
    """Cache the bytecode of the source during the downloads. Otherwise all workers of pytest would wait for it."""
    folders = [ROOT / each / "trinamo" for each in ("actors", "client", "runtime", "tools")]
    return subprocess.Popen([PYTHON, "-m", "compileall", "-qq", *folders], stdout=sys.stderr)


def pins() -> list[str]:
    """Return the lines of the lock file that apply to the Python of `.venv`."""
    # An existing `.venv` may have another Python than this script.
    is_newer = subprocess.run(
        [PYTHON, "-c", f"import sys; sys.exit(sys.version_info[:2] > {NEWEST_PYTHON})"]
    ).returncode
    unlocked = UNLOCKED_ON_NEWER_PYTHON if is_newer else set()
    lines = [line for line in LOCK.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return [line for line in lines if name_of(line) not in unlocked]


def requirements(purpose: str) -> list[str]:
    """Return the packages that `purpose` must have, each with its dependencies."""
    project = tomllib.loads(PROJECT.read_text(encoding="utf-8"))
    groups = {"dev": [], "quick": ["quick"], "test": ["quick", "datasets", "ion", "dev"]}[purpose]
    return [*project["project"]["dependencies"], *(each for name in groups for each in group(name))]


def group(name: str) -> list[str]:
    """Return the packages of a dependency group, without those of the groups that it includes."""
    entries = tomllib.loads(PROJECT.read_text(encoding="utf-8"))["dependency-groups"][name]
    return [each for each in entries if isinstance(each, str)]


def name_of(requirement: str) -> str:
    return re.sub(r"[_.]", "-", re.split(r"[^\w.-]", requirement)[0]).lower()


def run_installer(name: str, command: Command, output: TextIO | int) -> int:
    start = time.monotonic()
    with subprocess.Popen(command, stdout=output, stderr=output) as run:
        while run.returncode is None:
            try:
                run.wait(PROGRESS_SECONDS)
            except subprocess.TimeoutExpired:
                say(f"  {name} is installing packages ({time.monotonic() - start:.0f} s)")
    return run.returncode


def write_stamps(purpose: str) -> int:
    """Write the stamps of `purpose` and of the purposes that it includes."""
    purposes = list(PURPOSES)
    for stamped in purposes[: purposes.index(purpose) + 1]:
        partial = VENV / f".stamp-{stamped}.new"
        partial.write_text(stamp_text(), encoding="utf-8")
        partial.rename(stamp_path(stamped))
    return 0


def write_lock() -> int:
    """Write the names and versions of the packages in `.venv` to the lock file. First install the missing ones."""
    if status := make_environment():
        return status
    present = set(map(name_of, installed()))
    if status := install("test", [line for line in pins() if name_of(line) not in present]):
        return status
    kept = [line for line in pins() if name_of(line) == "psutil"]  # Linux does not install it
    lines = {name_of(line): line for line in (*kept, *installed())}
    LOCK.write_text(LOCK_HEADER + "\n".join(sorted(lines.values(), key=str.lower)) + "\n", encoding="utf-8")
    return 0


def installed() -> list[str]:
    freeze = [
        str(PYTHON),
        "-m",
        "pip",
        "--disable-pip-version-check",
        "list",
        "--format=freeze",
        "--exclude-editable",
    ]
    frozen = subprocess.run(freeze, capture_output=True, encoding="utf-8", check=True).stdout.splitlines()
    return [line for line in frozen if name_of(line) not in UNLOCKED]


def say(line: str) -> None:
    print(line, file=sys.stderr, flush=True)


def complain(what: str) -> int:
    say(f"trinamo: {what}")
    return 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        complain("the set-up was interrupted; the next run completes it")
        sys.exit(130)
