"""The tests and examples in the documentation pass, and the website can be built."""

import os
import re
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from dynamodb.support.server import serving
from own_settings import neutral_environment
from project import reference
from project.public_surface import control_routes
from project.test_readme import BLOCK, blocks
from testing.fresh_project import pytest_run
from trinamo.faults.verbs import ALIASES, KNOWN

DOCS = Path(__file__).resolve().parents[2] / "docs"
EXCERPT = re.compile(r"<!-- from: (?P<path>\S+) -->\n```\w+\n(?P<code>.*?)^```$", re.DOTALL | re.MULTILINE)
# The comments of blocks that `test_the_tutorial_goes_as_it_says`, `test_an_excerpt_is_part_of_its_file` and others run.
RUN = re.compile(
    r"(file|append to|prints|fails with|starts|from|example|checked by): |of the JavaScript example"
)
SECONDS_MAX = 300


def guide() -> list[Path]:
    navigation = (DOCS.parent / "tools/site/mkdocs.yml").read_text()
    section = navigation.split("  - Guide:\n")[1].split("  - Reference:\n")[0]
    return [DOCS / name for name in re.findall(r"\S+\.md", section)]


MAIN_PAGES = [DOCS.parent / "README.md", *guide()]


def test_the_readme_lists_the_pages_of_the_guide_in_their_order() -> None:
    [row] = re.findall(r"^\| Guide \|.*", MAIN_PAGES[0].read_text(), re.MULTILINE)
    assert [DOCS / name for name in re.findall(r"\(docs/(\S+)\)", row)] == guide()


def test_the_guide_links_into_no_design_page() -> None:
    assert [page.name for page in guide() if re.search(r"\]\([^)]*design/", page.read_text())] == []


def test_an_excerpt_is_part_of_its_file() -> None:
    excerpts = [each for page in DOCS.glob("*/*.md") for each in EXCERPT.findall(page.read_text())]
    assert len(excerpts) >= 8
    assert [(path, code) for path, code in excerpts if not is_part(code, (DOCS / path).read_text())] == []


def test_the_fixed_library_has_a_copy_of_the_helper() -> None:
    recipe = (DOCS / "recipes/transact.py").read_text()
    assert recipe[recipe.index("BUSY =") :] in (DOCS / "examples/library_fixed.py").read_text()


def is_part(code: str, text: str) -> bool:
    """A page may leave out the indentation."""
    return any(textwrap.indent(code, " " * width) in text for width in range(0, 17, 2))


@pytest.mark.parametrize("page", MAIN_PAGES, ids=lambda page: page.name)
def test_every_example_is_run_or_says_why_not(page: Path) -> None:
    """A `text` block needs no comment if it is the output of a block that is run."""
    by_test_readme = {block.code for block in blocks() if block.is_run}
    found = list(BLOCK.finditer(page.read_text()))
    assert len(found) * 2 == page.read_text().count("```"), "a block is indented, or names no language"
    follows_run = False
    for block in found:
        note, is_text = block["note"] or "", block["language"] == "text"
        is_run = bool(RUN.match(note)) or block["code"] in by_test_readme
        assert is_run or re.match(r"not run: \w", note) or (is_text and follows_run), block["code"]
        follows_run = is_run and not is_text


def test_the_tests_that_pages_name_exist() -> None:
    text = "".join(page.read_text() for page in MAIN_PAGES)
    named = re.findall(r"<!-- checked by: ([\w/.]+)(?:::(\w+))?", text)
    assert named
    for path, test in named:
        assert f"def {test}" in (DOCS.parent / path).read_text()


def test_examples_use_only_flags_and_settings_that_exist() -> None:
    """This is what can be checked of the commands and settings that need the reader's project."""
    listed = (DOCS / "reference/pytest.md").read_text() + (DOCS / "reference/flags.md").read_text()
    known = set(re.findall(r"`([\w-]+)", listed))
    used = set()
    for block in BLOCK.finditer("".join(page.read_text() for page in MAIN_PAGES)):
        used |= set(re.findall(r"--dynamodb[\w-]+|^dynamodb_\w+(?= =)", block["code"], re.MULTILINE))
        for arguments in re.findall(r"trinamo run (.*?) -- ", block["code"], re.DOTALL):
            used |= set(re.findall(r"--[\w-]+", arguments))
    assert len(used) >= 15
    assert used - known == set()


def missing_lines(page: str, test: str, output: str) -> list[str]:
    """Return the lines of output that a page has a test check, and that were not printed. "…" stands for any text."""
    pattern = rf"::{test} -->\n(?:```sh\n[^`]*```\n\n)?```text\n(.*?)^```$"
    shown = "".join(re.findall(pattern, (DOCS / page).read_text(), re.DOTALL | re.MULTILINE)).splitlines()
    assert shown
    return [line for line in shown if not re.search(re.escape(line).replace("…", ".*"), output)]


@pytest.mark.slow
def test_the_chaos_page_shows_a_real_report(tmp_path: Path) -> None:
    for name in "billing.py", "test_billing.py", "transact.py":
        shutil.copy(DOCS / "recipes" / name, tmp_path)
    command = re.search(r"```sh\npytest (.*)", (DOCS / "bugs/chaos.md").read_text())[1]
    output = pytest_run(tmp_path, *command.split())
    assert missing_lines("bugs/chaos.md", "test_the_chaos_page_shows_a_real_report", output) == [], output
    assert "1 finding: 1 confirmed, 0 advice" in output
    assert "chaos examined 3 tests" in output
    assert "skipped 1 test: exempt by a marker" in output


@pytest.mark.slow
def test_the_baseline_of_the_ci_page_hides_a_known_bug(tmp_path: Path) -> None:
    for block in BLOCK.finditer((DOCS / "bugs/chaos.md").read_text()):
        if (block["note"] or "").startswith("file: "):
            (tmp_path / block["note"].removeprefix("file: ")).write_text(block["code"])
    commands = re.findall(r"^pytest (.*)", (DOCS / "bugs/ci.md").read_text(), re.MULTILINE)
    _, output = (pytest_run(tmp_path, *command.split()) for command in commands)
    assert missing_lines("bugs/ci.md", "test_the_baseline_of_the_ci_page_hides_a_known_bug", output) == []
    assert "1 passed" in output


def anchors(page: Path) -> set[str]:
    headings = re.findall(r"^#+ (.+)", page.read_text(), re.MULTILINE)
    explicit = set(re.findall(r'<a id="([\w-]+)">', page.read_text()))
    return explicit | {re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings}


def test_every_link_leads_to_a_file_and_a_heading() -> None:
    broken = []
    for page in [*DOCS.parent.glob("*.md"), *DOCS.glob("*/*.md")]:
        for path, anchor in re.findall(r"\]\((?!https?:)([^)#\s]*)#?([^)\s]*)\)", page.read_text()):
            target = page.parent / path if path else page
            if not target.exists() or (anchor and anchor not in anchors(target)):
                broken.append(f"{page.name}: {path}#{anchor}")
    assert broken == []


def run_recipes(folder: Path, *, is_long: bool) -> str:
    """Return the output. One process runs them all, because starting pytest takes longer than the tests."""
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--import-mode=importlib"]
    # The lease's sweep has 300 runs. The short case has other complete sweeps, and the faulty lease.
    command += [] if is_long else ["--deselect", "test_lease.py::test_the_fix"]
    # The recipes would take the endpoint of this run's plugin for their project's own, and moto would not answer.
    environment = {name: value for name, value in os.environ.items() if not name.startswith("AWS_ENDPOINT")}
    with serving() as server:
        ended = subprocess.run(
            [*command, "--rootdir", str(folder)],
            cwd=folder,
            env={**environment, "TRINAMO_URL": server.url},
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    "is_long", [False, pytest.param(True, marks=pytest.mark.soak)], ids=["short", "long"]
)
def test_the_recipes_pass(tmp_path: Path, is_long: bool) -> None:
    output = run_recipes(shutil.copytree(DOCS / "recipes", tmp_path, dirs_exist_ok=True), is_long=is_long)
    if is_long:
        assert missing_lines("bugs/simulate.md", "test_the_recipes_pass", output) == [], output


STEP = re.compile(
    r"<!-- (?P<kind>file|append to|prints|fails with): (?P<what>.+?) -->\n```\w+\n(?P<code>.*?)^```$"
    r"(?:[^`<]|`[^`])*(?:```text\n(?P<shown>.*?)^```$)?",
    re.DOTALL | re.MULTILINE,
)


@pytest.mark.slow
def test_the_tutorial_goes_as_it_says(tmp_path: Path) -> None:
    """Follow its steps in order, without AWS variables in the environment."""
    steps = list(STEP.finditer((DOCS / "start/tutorial.md").read_text()))
    assert len(steps) == 6
    assert steps[-1]["what"] == "no findings"
    assert sum(step["shown"] is not None for step in steps) == 1
    (tmp_path / "transact.py").write_text((DOCS / "recipes/transact.py").read_text())
    environment = neutral_environment()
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
    assert 'id="connect"' in client
    testing = (tmp_path / "site/reference/testing/index.html").read_text()
    for name in ("acting_as", "least_policy", "throttle", "dynamodb_faults"):
        assert re.search(rf'id="\w*{name}"', testing), name
    for internal in ("__all__", "_MODULES", "It may import", ":::"):
        assert internal not in client + testing
    entries = re.split(r'<h[34] id="', client + testing)[1:]
    assert [entry.partition('"')[0] for entry in entries if "<p>" not in entry] == []


def run_examples(folder: Path) -> None:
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
        command, cwd=folder, capture_output=True, text=True, timeout=SECONDS_MAX, check=False
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr


@pytest.mark.slow
def test_the_examples_pass() -> None:
    run_examples(DOCS / "examples")


def test_every_example_is_listed() -> None:
    page = (DOCS / "testing/examples.md").read_text()
    programs = {path.name for path in (DOCS / "examples").glob("*.py")}
    assert set(re.findall(r"\(\.\./examples/(\w+\.py)\)", page)) == programs


def test_the_generated_pages_are_current() -> None:
    outdated = [path.name for path, text in reference.pages().items() if path.read_text() != text]
    assert outdated == [], "run: PYTHONPATH=tests .venv/bin/python -m project.reference"


def test_every_route_is_described() -> None:
    assert [route.path for route in control_routes() if not route.summary] == []


def test_every_fault_is_described() -> None:
    table = (DOCS / "reference/faults.md").read_text().split("| Fault | Kind |", 1)[1].split("\n\n", 1)[0]
    described = {verb for row in table.splitlines() for verb in re.findall(r"`(\w+)`", row.split("|")[1])}
    assert described == {*KNOWN, *ALIASES}


def test_every_column_of_a_table_has_a_name() -> None:
    pages = [*DOCS.parent.glob("*.md"), *DOCS.glob("*/*.md")]
    headers = [
        (page.name, header)
        for page in pages
        for header in re.findall(r"^ *(\|.*\|)\n *\|[-:| ]+\|$", page.read_text(), re.MULTILINE)
    ]
    assert len(headers) > 100
    assert [(name, header) for name, header in headers if re.search(r"\|\s*\|", header)] == []
