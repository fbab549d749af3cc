"""Runs the benchmarks of the performance page, and writes each table between its markers, with the conditions of its run."""

import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import tomllib
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

import click

from figures.readme import README_ROWS, with_rows
from figures.tables import BENCHMARKS, Benchmark, is_unsupported
from trinamo.selfcheck.bench.harness.systems import python_build

ROOT: Final = Path(__file__).resolve().parents[2]
PAGE: Final = ROOT / "docs/reference/performance.md"
README: Final = ROOT / "README.md"
SOURCE: Final = ("actors", "client", "runtime", "tools/trinamo", "requirements.lock")
BLOCK: Final = re.compile(r"<!-- figures: (\S+) -->\n.*?<!-- end of figures -->", re.DOTALL)
TABLE_CONDITIONS: Final = re.compile(
    r"^(?:\*|<!-- )(.+)\.(?:\*| -->)(?=\n\n<!-- end of figures)", re.MULTILINE
)
PAGE_CONDITIONS: Final = re.compile(r"(?<=Unless a table names others, these are the conditions: ).*")


def measured_commit(root: Path) -> str:
    """Return the last commit that changed the source, which must have no uncommitted change."""

    def git(*arguments: str) -> str:
        return subprocess.check_output(["git", *arguments, "--", *SOURCE], cwd=root, encoding="utf-8").strip()

    if git("status", "--porcelain"):
        raise click.ClickException("the source has uncommitted changes, but figures must belong to a commit")
    return git("log", "-1", "--format=%H")[:8]


def conditions() -> str:
    model = re.search(r"model name\s*: (.*)", Path("/proc/cpuinfo").read_text(encoding="utf-8"))
    processor = model[1] if model else os.uname().machine
    version = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]["version"]
    python = re.sub(r" \(.*\), built", "", python_build())
    return f"Version {version} at `{measured_commit(ROOT)}`, {python}, {os.cpu_count()} cores of {processor}"


def problems(result: Any) -> Iterator[str]:
    """Yield the failed requests and the missing peers of a benchmark's JSON."""
    match result:
        case {"errors": int(count)} if count and not is_unsupported(result):
            yield f"{count} requests failed: {result['first_error']}"
        case dict():
            yield from (remark for remark in result.get("skipped", ()) if "not installed" in remark)
            yield from problems(list(result.values()))
        case list():
            for each in result:
                yield from problems(each)


def measure(benchmark: Benchmark, folder: Path, setting: str) -> Any:
    """Return a benchmark's JSON. A saved result is reused only for the same command, commit, Python and machine."""
    saved = folder / f"{hashlib.sha256((setting + benchmark.arguments).encode()).hexdigest()[:16]}.json"
    if not saved.exists():
        click.echo(benchmark.command, err=True)
        command = [
            sys.executable,
            "-m",
            "trinamo.cli.main",
            "bench",
            *shlex.split(benchmark.arguments),
            "--json",
        ]
        ended = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, encoding="utf-8", check=False)
        if ended.returncode:
            raise click.ClickException(f"`{benchmark.command}` has failed")
        if problem := next(problems(json.loads(ended.stdout)), None):
            raise click.ClickException(f"`{benchmark.command}`: {problem}")
        folder.mkdir(parents=True, exist_ok=True)
        saved.write_text(ended.stdout, encoding="utf-8")
    return json.loads(saved.read_text(encoding="utf-8"))


def filled(page: str, blocks: Mapping[str, str]) -> str:
    """Replace the blocks of these names, and keep the others."""

    def replace(old: re.Match[str]) -> str:
        if old[1] not in blocks:
            return old[0]
        return f"<!-- figures: {old[1]} -->\n\n{blocks[old[1]]}\n\n<!-- end of figures -->"

    return BLOCK.sub(replace, page)


def with_conditions_once(page: str) -> str:
    """Show the conditions of most tables at the top. Those tables keep theirs in a comment, for a later run of only some."""
    if not PAGE_CONDITIONS.search(page):
        return page
    [(common, _)] = Counter(TABLE_CONDITIONS.findall(page)).most_common(1)
    page = PAGE_CONDITIONS.sub(lambda _: f"*{common}.*", page)
    return TABLE_CONDITIONS.sub(
        lambda old: f"<!-- {common}. -->" if old[1] == common else f"*{old[1]}.*", page
    )


def write(name: str, result: Any, setting: str) -> None:
    benchmark = BENCHMARKS[name]
    blocks = {name: f"`{benchmark.command}`\n\n{benchmark.render(result)}\n\n*{setting}.*"}
    PAGE.write_text(with_conditions_once(filled(PAGE.read_text(encoding="utf-8"), blocks)), encoding="utf-8")
    if name in README_ROWS:
        README.write_text(
            with_rows(README.read_text(encoding="utf-8"), README_ROWS[name](result)), encoding="utf-8"
        )


@click.command(epilog=f"The names are {', '.join(BENCHMARKS)}.")
@click.argument("names", nargs=-1, type=click.Choice(BENCHMARKS), metavar="[NAME]...")
def main(names: tuple[str, ...]) -> None:
    """Measure the named tables of the performance page, or all of them. Each is written as soon as it is measured."""
    names = names or tuple(BENCHMARKS)
    for program in ("wrk", "npm"):
        if shutil.which(program) is None:
            raise click.ClickException(f"{program} is not installed")
    setting = conditions()
    for name in names:
        result = measure(BENCHMARKS[name], ROOT / "build/figures", setting)
        if conditions() != setting:
            raise click.ClickException("the source has changed during the run")
        write(name, result, setting)
    click.echo("The tables are written. Check that the sentences around them still hold.")


if __name__ == "__main__":
    main(prog_name="tools/figures/measure")
