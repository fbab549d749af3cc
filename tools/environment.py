"""Sets up the project's virtual environment, `.venv`, with pip, and locks its versions. It needs only Python 3.14 or newer.

`tools/dev` and `tools/test` compare a stamp file to see whether `.venv` is ready, and run this script if it is not.

1. The stamp has the path of the project and the contents of `pyproject.toml` and `requirements.lock` at the time of the
   installation. It is written last, so an interrupted set-up is repeated.
2. A file lock prevents two set-ups at the same time. A process that waited for it checks the stamp again.
3. Nothing is written to stdout, which belongs to the following command.
"""

import fcntl
import os
import re
import subprocess
import sys
import venv
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
VENV = ROOT / f".venv{os.environ.get('TRINAMO_VENV_SUFFIX', '')}"
PYTHON = VENV / "bin" / "python"
LOCK = ROOT / "requirements.lock"
PROJECT = ROOT / "pyproject.toml"
# Each purpose also has the packages of those before it.
PURPOSES = {"dev": "tools/dev", "quick": "the quick tests", "test": "all tests, the checks and the website"}
# With --quiet twice, pip prints only errors and no warnings about the machine's configuration.
INSTALL = "pip", "install", "--disable-pip-version-check", "--no-input", "--quiet", "--quiet"


def prepare(purpose: str) -> None:
    """Set up `.venv` for `purpose`, unless it is ready."""
    with open(f"{VENV}.lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        stamp = VENV / f".stamp-{purpose}"
        if PYTHON.exists() and stamp.exists() and stamp.read_text(encoding="utf-8") == stamp_text():
            return
        print(f"setting up {VENV.name} for {PURPOSES[purpose]} (once)", file=sys.stderr)
        make_environment()
        install(purpose, LOCK)
        write_stamps(purpose)


def stamp_text() -> str:
    """Return the text that `tools/environment.sh` compares. Like a shell's `$(<file)`, it drops trailing newlines."""
    contents = (each.read_text(encoding="utf-8").rstrip("\n") for each in (PROJECT, LOCK))
    return "\n".join([str(ROOT), *contents, ""])


def write_stamps(purpose: str) -> None:
    """Write the stamps of `purpose` and of the purposes that it includes."""
    for stamped in PURPOSES:
        (VENV / f".stamp-{stamped}").write_text(stamp_text(), encoding="utf-8")
        if stamped == purpose:
            return


def make_environment() -> None:
    # An interrupted set-up leaves no pip, or a part of it. An environment that uv has made has none either.
    check = *INSTALL, "--help"
    if PYTHON.exists() and (succeeds(*check) or (succeeds("ensurepip") and succeeds(*check))):
        return
    try:
        venv.create(VENV, clear=True, with_pip=True, prompt="trinamo")
    except subprocess.CalledProcessError:
        sys.exit(
            "trinamo: this Python cannot create virtual environments (on Debian: apt-get install python3-venv)"
        )


def install(purpose: str, constraints: Path) -> None:
    flags = [f"--constraint={constraints}"]
    unfinished = VENV / ".installing"
    was_interrupted = unfinished.exists()
    if was_interrupted:  # a package may have its metadata, but not all its files
        flags.append("--ignore-installed")
    unfinished.touch()
    done = pip_installs(*flags, f"--editable={ROOT}") if purpose == "dev" else installs_tests(purpose, flags)
    if done or not was_interrupted:
        unfinished.unlink()
    if not done:
        sys.exit(f"trinamo: pip install failed: run the command again, or delete {VENV.name} to start over")


def installs_tests(purpose: str, flags: list[str]) -> bool:
    flags = [*flags, "--no-compile"]  # the tests import few of these modules, and cache the bytecode of those
    # Our source is compiled beside pip. Otherwise all workers of pytest would wait for that.
    source = [ROOT / each / "trinamo" for each in ("actors", "client", "runtime", "tools")]
    with subprocess.Popen([PYTHON, "-m", "compileall", "-qq", *source], stdout=sys.stderr):
        if not pip_installs("pip>=25.1"):  # for --group
            return False
        if purpose == "test":
            return pip_installs(*flags, f"--editable={ROOT}", f"--group={PROJECT}:dev")
        if not pip_installs(*flags, f"--editable={ROOT}", f"--group={PROJECT}:quick"):
            return False
        if not succeeds(*INSTALL, *flags, "--only-binary=:all:", f"--group={PROJECT}:ion"):
            note = (
                "trinamo: amazon-ion was not installed from a wheel, so only tools/test --slow runs its tests"
            )
            print(note, file=sys.stderr)
        return pip_installs(*flags, "--no-deps", f"--group={PROJECT}:datasets")


def pip_installs(*arguments: str) -> bool:
    return subprocess.run([PYTHON, "-m", *INSTALL, *arguments], stdout=sys.stderr).returncode == 0


def succeeds(*module: str) -> bool:
    return subprocess.run([PYTHON, "-m", *module], capture_output=True).returncode == 0


def write_lock() -> None:
    """Write the versions in `.venv` to the lock file. First install the missing packages, at their locked versions."""
    make_environment()
    lines = LOCK.read_text(encoding="utf-8").splitlines()
    locked, present = by_name([line for line in lines if not line.startswith("#")]), installed()
    missing = VENV / "constraints.txt"
    missing.write_text("\n".join(locked[name] for name in locked if name not in present), encoding="utf-8")
    install("test", missing)
    pins = installed()
    for name, line in locked.items():
        version, separator, marker = line.partition(";")
        if separator:  # this platform may not install that package
            pins[name] = f"{pins.get(name, version)};{marker}"
    header = [line for line in lines if line.startswith("#")]
    LOCK.write_text("\n".join([*header, *sorted(pins.values(), key=str.lower), ""]), encoding="utf-8")


def installed() -> dict[str, str]:
    others = (f"--exclude={name}" for name in ("pip", "py-spy", "setuptools", "trinamo", "wheel"))
    freeze = [
        str(PYTHON),
        "-m",
        "pip",
        "list",
        "--disable-pip-version-check",
        "--format=freeze",
        "--exclude-editable",
        *others,
    ]
    return by_name(subprocess.check_output(freeze, encoding="utf-8").splitlines())


def by_name(pins: list[str]) -> dict[str, str]:
    return {re.sub(r"[_.]", "-", line.partition("==")[0]).lower(): line for line in pins}


if __name__ == "__main__":
    try:
        match sys.argv[1:]:
            case ["lock"]:
                write_lock()
            case [purpose] if purpose in PURPOSES:
                prepare(purpose)
            case _:
                sys.exit("trinamo: usage: tools/environment.py dev|quick|test|lock")
    except KeyboardInterrupt:
        print("trinamo: the set-up was interrupted; the next run completes it", file=sys.stderr)
        sys.exit(130)
