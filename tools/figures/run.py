"""Runs the benchmarks of the performance page at one commit, and writes their tables between the pages' markers."""

import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

import click

from figures.tables import BENCHMARKS, Benchmark, headline, is_unsupported
from trinamo.bench.harness.systems import python_build

ROOT: Final = Path(__file__).resolve().parents[2]
PAGES: Final = (
    ROOT / "docs/reference/performance.md",
    ROOT / "docs/design/performance.md",
    ROOT / "README.md",
)
SOURCE: Final = ("actors", "client", "runtime", "tools/trinamo", "requirements.lock")
BLOCK: Final = re.compile(r"<!-- figures: (\S+) -->\n.*?<!-- end of figures -->", re.DOTALL)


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
    return (
        f"All figures are from commit `{measured_commit(ROOT)}`, on {python_build()}.\n"
        f"The machine had {os.cpu_count()} cores ({processor}), which the load generator shared with the servers."
    )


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
        if benchmark.plot:
            command += ["--plot", f"docs/images/{benchmark.plot}"]
        ended = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, encoding="utf-8", check=False)
        if ended.returncode:
            raise click.ClickException(f"`{benchmark.command}` has failed")
        if problem := next(problems(json.loads(ended.stdout)), None):
            raise click.ClickException(f"`{benchmark.command}`: {problem}")
        folder.mkdir(parents=True, exist_ok=True)
        saved.write_text(ended.stdout, encoding="utf-8")
    return json.loads(saved.read_text(encoding="utf-8"))


def filled(page: str, blocks: Mapping[str, str]) -> str:
    return BLOCK.sub(
        lambda old: f"<!-- figures: {old[1]} -->\n\n{blocks[old[1]]}\n\n<!-- end of figures -->", page
    )


@click.command()
def main() -> None:
    """Measure all figures of the two performance pages, and write them into those pages and the README."""
    for program in ("wrk", "npm"):
        if shutil.which(program) is None:
            raise click.ClickException(f"{program} is not installed")
    setting = conditions()
    results = {name: measure(each, ROOT / "build/figures", setting) for name, each in BENCHMARKS.items()}
    if conditions() != setting:
        raise click.ClickException("the source has changed during the run")
    blocks = {name: f"`{each.command}`\n\n{each.render(results[name])}" for name, each in BENCHMARKS.items()}
    blocks |= {"conditions": setting, "headline": headline(results)}
    for page in PAGES:
        page.write_text(filled(page.read_text(encoding="utf-8"), blocks), encoding="utf-8")
    click.echo("The tables are written. Check that the sentences around them still hold.")


if __name__ == "__main__":
    main(prog_name="tools/figures/measure")
