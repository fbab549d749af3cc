"""Runs the corpus under chaos, and prints only the mismatches. `KIND` is a confirmed finding, and `KIND?` is advice."""

import argparse
import sys
import tempfile
from pathlib import Path

from bugs.chaos.corpus.cases import selected
from bugs.chaos.corpus.running import RUNNERS, run
from javascript.workspace import install


def main():
    parser = argparse.ArgumentParser(prog="python -m bugs.chaos.corpus", description=__doc__)
    parser.add_argument("runner", choices=RUNNERS)
    parser.add_argument(
        "words", nargs="*", default=[], metavar="WORD", help="a part of a family, function or kind"
    )
    parser.add_argument("--renamed", action="store_true", help="change names, messages and numbers first")
    parser.add_argument(
        "--reruns", action="store_true", help="for python: run whole tests again, without results"
    )
    parser.add_argument("--plain", action="store_true", help="only check that the tests pass without chaos")
    parser.add_argument("--workspace", type=Path, help="use this folder's node_modules, and install nothing")
    parser.add_argument("-v", "--verbose", action="store_true", help="also print the output of the run")
    options = parser.parse_intermixed_args()
    for word in options.words:
        if not selected([word]):
            parser.error(f"no case matches {word}")
    if options.workspace and not (options.workspace / "node_modules/trinamo").exists():
        parser.error(f"{options.workspace} has no node_modules/trinamo")
    with tempfile.TemporaryDirectory() as temporary:
        workspace = (options.workspace or Path(temporary)).resolve()
        if options.runner != "python" and not options.workspace:
            install(workspace)
        outcome = run(
            options.runner,
            selected(options.words),
            workspace=workspace,
            renamed=options.renamed,
            reruns=options.reruns,
            chaos=not options.plain,
        )
    if options.verbose:
        print(outcome.output)
    for line in outcome.mismatches:
        print(line)
    return 1 if outcome.mismatches else 0


if __name__ == "__main__":
    sys.exit(main())
