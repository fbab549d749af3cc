"""A reader can paste the examples of each page of the guide into an empty folder. Pages of the reference can have steps too.

A comment above a block makes it a step. The steps of a page run in order, in one folder:

    <!-- file: NAME -->         saves the block, and `append to: NAME` extends that file
    <!-- prints: TEXT -->       runs the block in a shell; it must succeed, and print the text
    <!-- fails with: TEXT -->   likewise, but its status must be 1
    <!-- refused with: TEXT --> likewise, but its status must be 2
    <!-- starts: server -->     starts the block's server, in place of an earlier one. The page then uses its address

If the next block is a `text` block without a comment, the command must print its lines too. "…" stands for any text.
If a page links to `transact.py`, the folder has that file. If it saves a TypeScript file, the folder has esbuild.
"""

import os
import re
import shutil
import subprocess
import sys
from contextlib import ExitStack, contextmanager
from itertools import zip_longest
from pathlib import Path

import pytest

from javascript.conftest import workspace  # noqa: F401 - a fixture
from own_settings import neutral_environment
from project.test_docs import DOCS, SECONDS_MAX, guide
from project.test_readme import BLOCK, DEFAULT_URL, READY, read_until
from toolchains import needs

STEP = re.compile(r"(?P<kind>file|append to|prints|fails with|refused with|starts): (?P<what>.+)")
TUTORIAL = DOCS / "start/tutorial.md"  # `test_docs.py` follows it
PAGES = [page for page in guide() if page != TUTORIAL]
STATUS = {"prints": 0, "fails with": 1, "refused with": 2}


def steps_of(page):
    """Yield the kind, the subject, the code and the shown output of each step."""
    blocks = list(BLOCK.finditer(page.read_text(encoding="utf-8")))
    for block, after in zip_longest(blocks, blocks[1:]):
        if step := STEP.fullmatch(block["note"] or ""):
            has_output = after and after["language"] == "text" and not after["note"]
            yield step["kind"], step["what"], block["code"], after["code"] if has_output else ""


def name_of(page):
    return str(page.relative_to(DOCS))


@pytest.mark.parametrize("page", PAGES, ids=name_of)
def test_the_first_python_example_is_a_whole_file(page):
    blocks = BLOCK.finditer(page.read_text(encoding="utf-8"))
    notes = [block["note"] or "" for block in blocks if block["language"] == "python"]
    assert [note for note in notes[:1] if not note.startswith(("file: ", "checked by: "))] == []


@contextmanager
def running(code, folder, environment):
    """Yield the first line of a program that must keep running."""
    command = ["bash", "-euc", f"exec {code}"]
    with subprocess.Popen(command, cwd=folder, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            yield read_until(process, "\n")
            assert process.poll() is None, code
        finally:
            process.terminate()


@pytest.fixture
def server():
    with ExitStack() as stack:
        yield stack


def has_typescript(page):
    return any(kind == "file" and what.endswith(".ts") for kind, what, *_ in steps_of(page))


def pages_with_steps():
    pages = (page for page in sorted(DOCS.glob("*/*.md")) if page != TUTORIAL and any(steps_of(page)))
    return [pytest.param(page, marks=[needs("node")] if has_typescript(page) else []) for page in pages]


@pytest.mark.slow
@pytest.mark.parametrize("page", pages_with_steps(), ids=name_of)
def test_the_steps_of_a_page_go_as_it_says(page, tmp_path, server, capfd, request):
    if has_typescript(page):
        (tmp_path / "node_modules").symlink_to(request.getfixturevalue("workspace") / "node_modules")
    environment = neutral_environment()
    environment["PATH"] = f"{Path(sys.executable).parent}{os.pathsep}{environment['PATH']}"
    if "(../recipes/transact.py)" in page.read_text(encoding="utf-8"):
        shutil.copy(DOCS / "recipes/transact.py", tmp_path)
    has_run = False
    for kind, what, code, shown in steps_of(page):
        url = environment.get("TRINAMO_URL")
        if kind == "starts":
            server.close()
            port = f" --port {url.rpartition(':')[2] if url else 0}"
            line = server.enter_context(running(code.strip() + port, tmp_path, environment))
            environment["TRINAMO_URL"] = READY.fullmatch(line)["url"]
            continue
        code = code.replace(DEFAULT_URL, url or DEFAULT_URL)
        if kind in ("file", "append to"):
            (tmp_path / what).parent.mkdir(parents=True, exist_ok=True)
            with (tmp_path / what).open("w" if kind == "file" else "a", encoding="utf-8") as file:
                file.write(code if kind == "file" else f"\n\n{code}")
            has_run = False
            continue
        ended = subprocess.run(
            ["bash", "-euc", code],
            cwd=tmp_path,
            env=environment,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )
        assert ended.returncode == STATUS[kind], ended.stdout
        patterns = (re.escape(line).replace("…", ".*") for line in (what, *shown.splitlines()))
        assert [pattern for pattern in patterns if not re.search(pattern, ended.stdout)] == [], ended.stdout
        has_run = True
    assert has_run, "no command follows the last file"
    assert "is not changed, because" not in capfd.readouterr().err, "a server has refused its template"
