"""The README is correct: its blocks run in order and print what is shown. The tables of flags and
operations match the program.

A block with the comment `<!-- not run: why -->` before it is skipped. `<!-- serves URL -->` marks the command that starts the
server. The test starts it on a free port, and uses that instead of URL in the following blocks. A `text` block without a comment is the output
of the block before it.
"""

import json
import os
import re
import select
import shutil
import subprocess
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import attrs
import pytest

from dynamodb.support.compatibility import every_operation
from own_settings import neutral_environment

ROOT = Path(__file__).resolve().parents[2]
README = (ROOT / "README.md").read_text()
PATH = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
BLOCK = re.compile(
    r"(?:<!-- (?P<note>.*?) -->\n)?```(?P<language>\w+)\n(?P<code>.*?)^```$", re.DOTALL | re.MULTILINE
)
READY = re.compile(r"trinamo ready: (?P<url>http://\S+) \(3 nodes, in memory\)\n")
BLOCK_SECONDS_MAX = 60
# A first start of `tools/dev` may set up `.venv`.
READY_SECONDS_MAX = 300


@attrs.frozen
class Block:
    language: str
    code: str
    note: str
    output: str | None

    @property
    def serves(self) -> str | None:
        return self.note.removeprefix("serves ") if self.note.startswith("serves ") else None

    @property
    def is_run(self) -> bool:
        return self.language in {"sh", "python"} and not self.note.startswith("not run: ")


def blocks() -> list[Block]:
    found = list(BLOCK.finditer(README))
    return [
        Block(
            language=match["language"],
            code=match["code"],
            note=match["note"] or "",
            output=after["code"] if after and after["language"] == "text" and not after["note"] else None,
        )
        for match, after in zip(found, [*found[1:], None], strict=True)
    ]


@attrs.frozen
class Server:
    url: str
    documented_url: str


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    """The server that the README starts, on a free port."""
    [block] = [block for block in blocks() if block.serves]
    with started(block.code.strip(), block) as running:
        yield running


@contextmanager
def started(program: str, block: Block) -> Iterator[Server]:
    command = ["bash", "-euc", f"exec {program} --port 0"]
    environment = {**os.environ, "PATH": PATH}
    with subprocess.Popen(command, cwd=ROOT, env=environment, stdout=subprocess.PIPE, text=True) as running:
        assert running.stdout is not None
        try:
            readable, _, _ = select.select([running.stdout], [], [], READY_SECONDS_MAX)
            assert readable, "no ready line"
            line = running.stdout.readline()
            ready = READY.fullmatch(line)
            assert ready, f"instead of the ready line: {line!r}"
            assert block.serves is not None
            assert block.output == line.replace(ready["url"], block.serves)
            yield Server(ready["url"], block.serves)
        finally:
            running.terminate()
            rest, _ = running.communicate(timeout=10)
    assert rest == "", "the ready line is all that goes to stdout"
    assert running.returncode == 0


def run(block: Block, server: Server) -> str:
    code = block.code.replace(server.documented_url, server.url)
    command = ["bash", "-euc", code] if block.language == "sh" else [sys.executable, "-c", code]
    ended = subprocess.run(
        command,
        cwd=ROOT,
        env={**os.environ, "PATH": PATH, "TRINAMO_URL": server.url},
        capture_output=True,
        text=True,
        timeout=BLOCK_SECONDS_MAX,
        check=False,
    )
    assert ended.returncode == 0, f"{block.code}: {ended.stderr}"
    return ended.stdout


@pytest.mark.slow
def test_the_timeline_is_that_of_the_recipe(tmp_path: Path) -> None:
    """The simulated test needs no AWS variables in the environment."""
    shutil.copy(ROOT / "docs/recipes/test_seats.py", tmp_path)
    ended = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--runxfail"],
        cwd=tmp_path,
        env=neutral_environment(),
        capture_output=True,
        text=True,
        timeout=BLOCK_SECONDS_MAX,
        check=False,
    )
    assert ended.returncode == pytest.ExitCode.TESTS_FAILED, ended.stdout
    [shown] = [block.code for block in blocks() if block.note.endswith("timeline_is_that_of_the_recipe")]
    assert "".join(re.findall(r"^E +(\d+\.\d{3} .*\n)", ended.stdout, re.MULTILINE)) == shown


@pytest.mark.slow
def test_blocks_run_in_order_and_print_what_is_shown(server: Server) -> None:
    ran = [block for block in blocks() if block.is_run and not block.serves]
    assert len(ran) == 1
    for block in ran:
        output = run(block, server)
        assert block.output in {None, output}, f"{block.code} printed {output!r}"


@pytest.mark.slow
def test_a_checkout_starts_the_same_server() -> None:
    with started("tools/dev", next(block for block in blocks() if block.serves)) as server:
        assert call(server, "ListTables") == (200, {"TableNames": []})


def call(server: Server, operation: str) -> tuple[int, dict[str, object]]:
    """Send an empty request with a signature of the right form."""
    streams = operation in {"ListStreams", "DescribeStream", "GetShardIterator", "GetRecords"}
    headers = {
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Target": f"DynamoDB{'Streams' if streams else ''}_20120810.{operation}",
        "X-Amz-Date": "20260101T000000Z",
        "Authorization": "AWS4-HMAC-SHA256 Credential=any/20260101/us-east-1/dynamodb/aws4_request, "
        "SignedHeaders=host;x-amz-date, Signature=00",
    }
    try:
        with urllib.request.urlopen(
            urllib.request.Request(server.url, b"{}", headers), timeout=10
        ) as response:
            return response.status, json.load(response)
    except urllib.error.HTTPError as error:
        with error:
            return error.code, json.load(error)


def test_every_operation_is_supported(server: Server) -> None:
    present = every_operation()
    assert len(present) >= 12
    for operation in sorted(present):
        status, answer = call(server, operation)
        assert status in {200, 400}, operation
        assert "UnknownOperation" not in str(answer.get("__type")), operation


def test_the_table_has_all_flags_of_dev() -> None:
    table = (ROOT / "docs/reference/flags.md").read_text().split("## trinamo dev\n")[1].split("\n## ")[0]
    documented = set(re.findall(r"^\| `(--[a-z0-9-]+)", table, re.MULTILINE))
    command = [sys.executable, "-m", "trinamo.cli.main", "dev", "--help"]
    wide = {**os.environ, "COLUMNS": "200"}
    shown = subprocess.run(command, capture_output=True, text=True, check=True, timeout=30, env=wide).stdout
    assert set(re.findall(r"^\s+(--[a-z0-9-]+)", shown, re.MULTILINE)) == documented


def test_linked_files_exist() -> None:
    for target in re.findall(r"\]\((?!http)([^)#]+)\)", README):
        assert (ROOT / target).exists(), target
