"""The tests and examples in the documentation pass, and the website can be built."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from dynamodb.support.server import serving
from project import reference
from project.public_surface import control_routes
from trinamo.faults.verbs import EVENT_NAMES, KNOWN

DOCS = Path(__file__).resolve().parents[2] / "docs"
SHOWN = re.compile(r"<!-- pytest: (?P<name>\S+) -->\n```python\n(?P<code>.*?)^```$", re.DOTALL | re.MULTILINE)
SECONDS_MAX = 300


def shown() -> list[tuple[str, str]]:
    """Return the test files that the pages show: their names and contents. A page may show a file in several parts."""
    files: dict[tuple[str, str], str] = {}
    for path in sorted(DOCS.glob("*.md")):
        for match in SHOWN.finditer(path.read_text()):
            file = path.name, match["name"]
            files[file] = files.get(file, "") + match["code"]
    return [(name, code) for (_, name), code in files.items()]


@pytest.mark.slow
def test_the_tests_on_the_pages_pass(tmp_path: Path) -> None:
    """One process runs them all, each in a folder of its own, because starting pytest takes longer than the tests."""
    files = shown()
    assert len(files) >= 8
    for number, (name, code) in enumerate(files):
        (tmp_path / str(number)).mkdir()
        (tmp_path / str(number) / name).write_text(code)
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--import-mode=importlib"]
    with serving() as server:
        ended = subprocess.run(
            [*command, "--rootdir", str(tmp_path)],
            cwd=tmp_path,
            env={**os.environ, "TRINAMO_URL": server.url},
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )
    assert ended.returncode == 0, ended.stdout + ended.stderr


STEP = re.compile(
    r"<!-- (?P<kind>file|append to|prints|fails with): (?P<what>.+?) -->\n```\w+\n(?P<code>.*?)^```$"
    r"(?:[^`<]|`[^`])*(?:```text\n(?P<shown>.*?)^```$)?",
    re.DOTALL | re.MULTILINE,
)


@pytest.mark.slow
def test_the_tutorial_goes_as_it_says(tmp_path: Path) -> None:
    """Follow its steps in order, without AWS variables in the environment. `test_readme.py` covers its server."""
    steps = list(STEP.finditer((DOCS / "tutorial.md").read_text()))
    assert len(steps) == 8
    assert sum(step["shown"] is not None for step in steps) == 1
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_")}
    for step in steps:
        if step["kind"] in ("file", "append to"):
            with (tmp_path / step["what"]).open("a") as file:
                file.write(step["code"])
            continue
        ended = subprocess.run(
            [sys.executable, "-m", *step["code"].split()],
            cwd=tmp_path,
            env=environment,
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )
        assert ended.returncode == (step["kind"] == "fails with"), ended.stdout + ended.stderr
        assert step["what"] in ended.stdout
        if step["shown"]:
            assert step["shown"] in ended.stdout


@pytest.mark.slow
def test_the_website_is_built_without_broken_links(tmp_path: Path) -> None:
    build = DOCS.parent / "tools/site/build"
    ended = subprocess.run(
        [str(build), "--site-dir", str(tmp_path / "site")],
        capture_output=True,
        text=True,
        timeout=SECONDS_MAX,
        check=False,
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    client = (tmp_path / "site/reference/client/index.html").read_text()
    assert 'id="trinamo.client.connect"' in client
    testing = (tmp_path / "site/reference/testing/index.html").read_text()
    for name in ("acting_as", "least_policy", "throttle", "dynamodb_faults"):
        assert re.search(rf'id="trinamo[\w.]+\.{name}"', testing), name
    for internal in ("__all__", "_MODULES", "It may import"):
        assert internal not in client + testing


@pytest.mark.slow
def test_the_examples_pass() -> None:
    """They run as in a user's project, with the fixtures that come with the package."""
    command = [
        sys.executable,
        "-m",
        "pytest",
        "-q",
        "-p",
        "no:cacheprovider",
        "-c",
        os.devnull,
        "--rootdir",
        ".",
    ]
    ended = subprocess.run(
        command, cwd=DOCS / "examples", capture_output=True, text=True, timeout=SECONDS_MAX, check=False
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr


def test_every_example_is_listed() -> None:
    page = (DOCS / "examples.md").read_text()
    programs = {path.name for path in (DOCS / "examples").glob("*.py")}
    assert set(re.findall(r"\(examples/(\w+\.py)\)", page)) == programs


def test_the_generated_pages_are_current() -> None:
    outdated = [path.name for path, text in reference.pages().items() if path.read_text() != text]
    assert outdated == [], "run: PYTHONPATH=tests .venv/bin/python -m project.reference"


def test_every_route_is_described() -> None:
    assert [route.path for route in control_routes() if not route.summary] == []


def test_every_fault_is_described() -> None:
    table = (DOCS / "reference/faults.md").read_text().split("| Verb |", 1)[1].split("\n\n", 1)[0]
    described = {verb for row in table.splitlines() for verb in re.findall(r"`(\w+)`", row.split("|")[1])}
    assert described == {*KNOWN, *EVENT_NAMES.values()}


def test_every_column_of_a_table_has_a_name() -> None:
    pages = [*DOCS.parent.glob("*.md"), *DOCS.glob("*.md"), *DOCS.glob("design/*.md")]
    headers = [
        (page.name, header)
        for page in pages
        for header in re.findall(r"^ *(\|.*\|)\n *\|[-:| ]+\|$", page.read_text(), re.MULTILINE)
    ]
    assert len(headers) > 100
    assert [(name, header) for name, header in headers if re.search(r"\|\s*\|", header)] == []
