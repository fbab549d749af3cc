"""Runs the last release's tests of the public API against today's code. Arguments after -- go to pytest."""

import argparse
import fcntl
import hashlib
import io
import json
import os
import shutil
import subprocess
import sys
import tarfile
import tomllib
from pathlib import Path

import pytest

from last_release.comparison import compare
from last_release.imports import with_current_imports
from last_release.inventory import part_of, problems
from last_release.plugin import COLLECTED, ROOT, SELECTED, SOURCES
from last_release.selection import selected_tests

HERE = Path(__file__).resolve().parent
OLD = ("tests", "docs", "README.md")
"""Taken from the release. Its source is not extracted here, so no test can import it."""
CURRENT = (*SOURCES, ROOT / "pyproject.toml", ROOT / "Dockerfile", HERE / "release.toml")


def has_history(release):
    command = "git", "cat-file", "-e", release["commit"]
    return (
        bool(shutil.which("git")) and subprocess.run(command, cwd=ROOT, capture_output=True).returncode == 0
    )


def write_if_changed(path, content, mode=0o644):
    """An unchanged file is not touched, so its bytecode stays valid."""
    if not path.exists() or path.read_bytes() != content:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(content)
        path.chmod(mode)


def extract(release, folder):
    """Write the release's tests, and return the content of each file, with its old imports."""
    harness = [f"tests/{each}" for each in release["harness"]]
    left_out = [f":!{each}" for each in ("tests/last_release", *harness)]
    archive = subprocess.check_output(["git", "archive", release["commit"], *OLD, *left_out], cwd=ROOT)
    if not (folder / release["commit"]).exists():
        shutil.rmtree(folder, ignore_errors=True)
        (folder / release["commit"]).mkdir(parents=True)
    for name in harness:
        write_if_changed(folder / name, (ROOT / name).read_bytes())
    replacements = release["renamed"] | release["reworded"]
    contents, unused = {}, set(replacements)
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        for member in filter(tarfile.TarInfo.isfile, files):
            contents[member.name] = content = files.extractfile(member).read()
            if member.name.startswith("tests/") and member.name.endswith(".py"):
                text = content.decode()
                for old, new in replacements.items():
                    if old in text:
                        unused.discard(old)
                        text = text.replace(old, new)
                contents[member.name] = text.encode()
                content = with_current_imports(text).encode()
            write_if_changed(folder / member.name, content, member.mode)
    unused |= {each for each in release["internal"] if not (folder / "tests" / each).exists()}
    if unused:
        sys.exit(f"stale entries in release.toml: {', '.join(sorted(unused))}")
    links = {folder / each.name: each for each in CURRENT} | {folder / "tests" / HERE.name: HERE}
    for link, target in links.items():
        link.unlink(missing_ok=True)
        link.symlink_to(target)
    return contents


def run(release, parts, folder, arguments):
    tests = folder / "tests"
    files = [
        f"tests/{path}"
        for path in sorted(each.relative_to(tests) for each in tests.rglob("test_*.py"))
        if part_of(release, str(path)) in parts and not any(map(path.is_relative_to, release["internal"]))
    ]
    (folder / COLLECTED).write_text("[]")
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    options = "-q", "-plast_release.plugin", "-opythonpath=tests", "--continue-on-collection-errors"
    command = sys.executable, "-P", "-m", "pytest", *options, *files, *arguments
    status = subprocess.run(command, cwd=folder, env=environment).returncode
    if status == pytest.ExitCode.NO_TESTS_COLLECTED:  # lost tests are reported below
        print("No old test ran: the files equal today's, or the arguments select no test.")
        status = 0
    found = list(problems(release, parts, json.loads((folder / COLLECTED).read_text())))
    if "client" in parts:
        found += compare(release)
    if status or found:
        advice = f"Restore the behavior of {release['version']}, or update tests/last_release/release.toml."
        sys.exit("\n".join([*found, f"{advice} The old tests are in {tests}."]))


def main(arguments):
    release = tomllib.loads((HERE / "release.toml").read_text())
    parser = argparse.ArgumentParser("tools/test-last-release", description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"any of {', '.join(release['parts'])}; by default, all")
    parser.add_argument("--quick", action="store_true", help="leave out the slow tests")
    parser.add_argument("--all", action="store_true", help="also run the files that have not changed")
    end = [*arguments, "--"].index("--")
    options = parser.parse_intermixed_args(arguments[:end])
    if unknown := set(options.parts) - set(release["parts"]):
        parser.error(f"there is no part {min(unknown)}: choose from {', '.join(release['parts'])}")
    selection = ["-mnot soak and not slow", "--hypothesis-profile=quick"] if options.quick else ["-mnot soak"]
    if not has_history(release):
        print(
            f"Skipped the tests of release {release['version']}, because this copy lacks the git history. Use a full clone, or run git fetch --unshallow."
        )
        sys.exit(1 if options.all else 0)

    cache = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "trinamo", "last-release")
    cache.mkdir(parents=True, exist_ok=True)
    folder = cache / hashlib.sha256(bytes(ROOT)).hexdigest()[:12]
    with folder.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # the runs of one checkout share the folder
        old = extract(release, folder)
        selected = old if options.all else selected_tests(old, ROOT)
        (folder / SELECTED).write_text(json.dumps(sorted(selected)))
        run(release, options.parts or list(release["parts"]), folder, [*selection, *arguments[end + 1 :]])


if __name__ == "__main__":
    main(sys.argv[1:])
