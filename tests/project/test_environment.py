"""The lock file, and how `tools/dev` and `tools/test` set up `.venv`."""

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
import venv
from pathlib import Path

import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

ROOT = Path(__file__).resolve().parents[2]


def lock_lines() -> list[str]:
    return [
        line for line in (ROOT / "requirements.lock").read_text().splitlines() if not line.startswith("#")
    ]


def locked() -> dict[str, str]:
    pins = [line.partition(";")[0].split("==") for line in lock_lines()]
    return {canonicalize_name(name): version for name, version in pins}


def required(*groups: str) -> list[Requirement]:
    """Return the project's dependencies and those of the groups."""
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())
    found = list(map(Requirement, project["project"]["dependencies"]))
    for group in groups:
        for each in project["dependency-groups"][group]:
            found += [Requirement(each)] if isinstance(each, str) else required(each["include-group"])
    return found


def test_lock_holds_names_versions_and_markers_only() -> None:
    for line in lock_lines():
        assert re.fullmatch(r"[A-Za-z0-9_.-]+==[0-9][0-9a-z.]*(; \w+ \S+ '[\w.]+')?", line)


def test_lock_pins_every_dependency_within_its_range() -> None:
    pins = locked()
    for requirement in required("dev"):
        assert requirement.specifier.contains(pins[canonicalize_name(requirement.name)]), requirement


@pytest.mark.slow
@pytest.mark.parametrize(
    ("python", "implementation", "system", "machine", "has_wheel"),
    [
        ("3.14", "cpython", "linux", "x86_64", True),
        ("3.14", "cpython", "linux", "aarch64", True),
        ("3.14", "cpython", "darwin", "x86_64", True),
        ("3.14", "cpython", "darwin", "arm64", True),
        ("3.14", "cpython", "win32", "AMD64", True),
        ("3.15", "cpython", "linux", "x86_64", False),
        ("3.16", "cpython", "darwin", "arm64", False),
        ("3.14", "cpython", "win32", "ARM64", False),
        ("3.14", "cpython", "linux", "armv7l", False),
        ("3.14", "cpython", "freebsd14", "amd64", False),
        ("3.14", "graalpy", "linux", "x86_64", False),
    ],
)
def test_rocksdict_is_required_where_it_has_a_wheel(
    python, implementation, system, machine, has_wheel
) -> None:
    names = ("python_version", "implementation_name", "sys_platform", "platform_machine")
    platform = dict(zip(names, (python, implementation, system, machine), strict=True))
    [rocksdict] = (each for each in required() if each.name == "rocksdict")
    assert rocksdict.marker.evaluate(platform) is has_wheel


@pytest.mark.slow
@pytest.mark.parametrize(
    ("installed", "named", "chosen"),
    [
        ({"python3": 15, "python3.14": 14, "python3.11": 11}, "", "python3.14"),
        ({"python3": 14, "python3.14": 14}, "", "python3"),
        ({"python3": 15}, "", "python3"),
        ({"python3": 9, "python3.15": 15}, "", "python3.15"),
        ({"python3": 14, "python3.15": 15}, "python3.15", "python3.15"),
        ({"python3": 13}, "", "false"),
    ],
)
def test_a_python_with_all_wheels_is_preferred(tmp_path: Path, installed, named, chosen) -> None:
    for name, minor in installed.items():
        pretend = f"import sys; sys.modules['ensurepip'] = sys; sys.version_info = (3, {minor})"
        (tmp_path / name).write_text(f'#!/bin/sh\nexec "{sys.executable}" -S -c "{pretend}; $2"\n')
        (tmp_path / name).chmod(0o755)
    script = f'source tools/environment.sh; PATH="{tmp_path}" PYTHON={named} find_python'
    assert (
        subprocess.run(["bash", "-c", script], cwd=ROOT, capture_output=True, text=True).stdout
        == f"{chosen}\n"
    )


def copy_project(target: Path) -> Path:
    """Copy the project as a fresh clone would, with uncommitted changes."""
    if not (ROOT / ".git").exists():
        pytest.skip("this copy of the project has no .git")
    listed = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard"],
        cwd=ROOT, check=True, capture_output=True, text=True,
    )  # fmt: skip
    for name in listed.stdout.splitlines():
        if (ROOT / name).is_file():
            (target / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy2(ROOT / name, target / name)
    return target


def pretend_ready(project: Path, purpose: str = "dev") -> None:
    """Make a `.venv` that looks ready. Its `trinamo` prints its arguments."""
    bin = project / ".venv" / "bin"
    bin.mkdir(parents=True)
    (bin / "python").symlink_to(shutil.which("true"))
    (bin / "trinamo").write_text('#!/bin/sh\necho "called: $*"\n')
    (bin / "trinamo").chmod(0o755)
    stamp = [
        str(project),
        *((project / name).read_text() for name in ("pyproject.toml", "requirements.lock")),
    ]
    (project / ".venv" / f".stamp-{purpose}").write_text(
        "\n".join(part.rstrip("\n") for part in stamp) + "\n"
    )


def copy_scripts(target: Path) -> Path:
    (target / "tools").mkdir(parents=True)
    for name in "dev", "test", "check", "environment.sh", "environment.py":
        shutil.copy2(ROOT / "tools" / name, target / "tools")
    for name in "pyproject.toml", "requirements.lock":
        shutil.copy2(ROOT / name, target)
    return target


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "failing", "status", "last"),
    [
        ("test", None, 0, r"passed in \d+ s"),
        ("test", "pytest", 3, r"FAILED in \d+ s: pytest"),
        ("test", "mypy", 0, r"passed in \d+ s"),
        ("check", None, 0, r"passed in \d+ s"),
        ("check", "mypy", 1, r"FAILED in \d+ s: mypy"),
        ("check", "ruff", 1, r"FAILED in \d+ s: ruff check, ruff format"),
    ],
)
def test_the_last_line_of_a_run_has_its_result(tmp_path: Path, script, failing, status, last) -> None:
    pretend_ready(copy_scripts(tmp_path), "quick" if script == "test" else "test")
    for name in "ruff", "mypy", "pytest":
        (tmp_path / ".venv/bin" / name).write_text(f"#!/bin/sh\nexit {3 if name == failing else 0}\n")
        (tmp_path / ".venv/bin" / name).chmod(0o755)
    run = subprocess.run(
        [tmp_path / "tools" / script], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
    )
    assert run.returncode == status
    assert re.fullmatch(f"== tools/{script} {last}", run.stdout.splitlines()[-1])


def test_dev_passes_on_its_arguments_from_any_directory(tmp_path: Path) -> None:
    project = copy_scripts(tmp_path / "a clone")
    pretend_ready(project)
    run = subprocess.run(
        [project / "tools" / "dev", "--port", "0", "a b"], cwd="/", capture_output=True, text=True, check=True
    )
    assert run.stdout == "called: dev --port 0 a b\n"
    assert run.stderr == ""


def test_dev_starts_no_python_when_the_environment_is_ready(tmp_path: Path) -> None:
    """Starting one to look would take longer than everything else that `tools/dev` does."""
    project = copy_scripts(tmp_path / "clone")
    pretend_ready(project)
    called = tmp_path / "called"
    python = tmp_path / "python"
    python.write_text(f"#!/bin/sh\ntouch {called}\n")
    python.chmod(0o755)
    subprocess.run(
        [project / "tools" / "dev"],
        env={**os.environ, "PYTHON": str(python)},
        check=True,
        capture_output=True,
    )
    assert not called.exists()


@pytest.mark.slow
def test_dev_sets_up_again_after_the_lock_file_changed(tmp_path: Path) -> None:
    project = copy_scripts(tmp_path / "clone")
    pretend_ready(project)
    with open(project / "requirements.lock", "a") as lock:
        lock.write("# changed\n")
    # The python of this environment is the program `true`, so every call of pip succeeds.
    run = subprocess.run([project / "tools" / "dev"], capture_output=True, text=True, check=True)
    assert run.stdout == "called: dev\n"
    assert run.stderr.startswith("setting up .venv for tools/dev")
    again = subprocess.run([project / "tools" / "dev"], capture_output=True, text=True, check=True)
    assert again.stderr == ""


def set_up(project: Path, purpose: str, pip: str = "") -> tuple[int, list[str], list[str]]:
    """Return the status, the messages and the installations of a set-up. The shell code `pip` takes the place of pip."""
    python, log = project / ".venv/bin/python", project / "log"
    python.parent.mkdir(parents=True, exist_ok=True)
    python.write_text(f'#!/bin/sh\necho "$*" >>"{log}"\ncase "$*" in {pip} esac\n')
    python.chmod(0o755)
    log.write_text("")
    command = [sys.executable, project / "tools/environment.py", purpose]
    ended = subprocess.run(command, env={"PATH": os.environ["PATH"]}, capture_output=True, text=True)
    assert ended.stdout == ""
    installations = [line for line in log.read_text().splitlines() if "--constraint" in line]
    return ended.returncode, ended.stderr.splitlines(), installations


@pytest.mark.slow
def test_each_command_installs_only_what_it_needs(tmp_path: Path) -> None:
    names = {"trio", "pytest", "awscli", "mkdocs-material", "mypy", "ruff", "vega_datasets"}
    found = []
    for purpose in "dev", "quick", "test":
        _, _, installations = set_up(copy_scripts(tmp_path / purpose), purpose)
        groups = [
            line.rpartition(":")[2] for line in installations if "--group" in line and "--no-deps" not in line
        ]
        found.append(names & {each.name for each in required(*groups)})
    assert found == [{"trio"}, {"trio", "pytest"}, names]


@pytest.mark.slow
def test_the_quick_set_up_goes_on_without_a_wheel_of_ion(tmp_path: Path) -> None:
    no_wheel = "*--only-binary*:ion) echo no wheel >&2; exit 1 ;;"
    status, [_, note], installations = set_up(copy_scripts(tmp_path), "quick", no_wheel)
    assert (status, "amazon-ion was not installed" in note) == (0, True)
    assert re.search("--no-deps .*:datasets$", installations[-1])


@pytest.mark.slow
def test_packages_are_installed_again_after_an_interruption_until_that_succeeds(tmp_path: Path) -> None:
    project = copy_scripts(tmp_path)
    failure, interruption = "*--editable*) exit 1 ;;", "*--editable*) kill -9 $PPID ;;"
    runs = [set_up(project, "dev", pip) for pip in (failure, interruption, failure, "")]
    runs.append(set_up(project, "test"))
    found = [(status, "--ignore-installed" in installation) for status, _, [installation] in runs]
    assert found == [(1, False), (-9, False), (1, True), (0, True), (0, False)]


@pytest.mark.slow
def test_a_renewed_lock_has_the_installed_versions_and_keeps_its_markers(tmp_path: Path) -> None:
    lock = copy_scripts(tmp_path) / "requirements.lock"
    lock.write_text("# head\na_b==1\nc==1; os_name == 'posix'\nd==1; os_name == 'nt'\ngone==1\n")
    assert set_up(tmp_path, "lock", "*freeze*) printf '%s\\n' A.b==2 c==2 new==2 ;;")[0] == 0
    assert (tmp_path / ".venv/constraints.txt").read_text() == "d==1; os_name == 'nt'\ngone==1"
    assert lock.read_text() == "# head\nA.b==2\nc==2; os_name == 'posix'\nd==1; os_name == 'nt'\nnew==2\n"


@pytest.mark.soak
@pytest.mark.network
def test_concurrent_commands_in_a_fresh_clone_set_up_once(tmp_path: Path) -> None:
    project = copy_project(tmp_path / "clone")
    command = [str(project / "tools" / "dev"), "--help"]
    started = [
        subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) for _ in range(2)
    ]
    ended = [process.communicate(timeout=300) for process in started]
    assert [process.returncode for process in started] == [0, 0]
    assert sorted(err.count("setting up") for _, err in ended) == [0, 1]
    assert all("--port" in out for out, _ in ended)


@pytest.mark.slow
def test_an_interrupted_set_up_is_completed(tmp_path: Path) -> None:
    """Without an index, the set-up ends at its first download."""
    (tmp_path / "tools").mkdir()
    for name in "tools/environment.py", "pyproject.toml", "requirements.lock":
        shutil.copy(ROOT / name, tmp_path / name)
    venv.create(tmp_path / ".venv", with_pip=False, symlinks=True)
    command = [sys.executable, "tools/environment.py", "dev"]
    offline = {**os.environ, "PIP_NO_INDEX": "1"}
    ended = subprocess.run(command, cwd=tmp_path, env=offline, capture_output=True, text=True, timeout=300)
    assert "No module named pip" not in ended.stderr
    assert ended.stderr.endswith("run the command again, or delete .venv to start over\n")


def test_the_lock_for_javascript_has_the_examples_libraries_and_no_address() -> None:
    text = (ROOT / "tests/javascript/libraries/package-lock.json").read_text()
    example = json.loads((ROOT / "docs/examples/javascript/package.json").read_text())
    for kind in "dependencies", "devDependencies":
        assert example[kind].items() <= json.loads(text)["packages"][""][kind].items()
    assert '"resolved"' not in text
