"""Chaos reaches the verdicts of the corpus in every language, whatever the names, messages and numbers."""

import re

import pytest

from bugs.chaos.corpus.cases import CASES, selected
from bugs.chaos.corpus.model import camel_case
from bugs.chaos.corpus.projects import sources
from bugs.chaos.corpus.renaming import WORDS
from bugs.chaos.corpus.running import run
from bugs.chaos.corpus.verdicts import functions_by_line
from javascript.conftest import workspace  # noqa: F401
from toolchains import needs

QUICK = ("read_and_add", "sum_one_page", "return_the_position", "add_atomically", "reject_every_cancellation")
RUNNERS = [
    "python",
    pytest.param("vitest", marks=needs("node")),
    pytest.param("jest", marks=[needs("node"), pytest.mark.soak]),
]


def check(request, runner, table, **options):
    installed = None if runner == "python" else request.getfixturevalue("workspace")
    if mismatches := run(runner, table, workspace=installed, **options).mismatches:
        hint = f"For a report, run: PYTHONPATH=tests python -m bugs.chaos.corpus {runner} FUNCTION -v [--renamed]"
        pytest.fail("\n".join([*mismatches, hint]), pytrace=False)


@pytest.mark.parametrize(
    "runner", ["python", pytest.param("vitest", marks=[needs("node"), pytest.mark.slow])]
)
def test_misleading_names_do_not_change_the_verdicts_of_a_few_functions(request, runner):
    check(request, runner, selected(QUICK), renamed=True)


@pytest.mark.soak
@pytest.mark.slow
@pytest.mark.parametrize("renamed", [False, True], ids=["original", "renamed"])
@pytest.mark.parametrize("runner", RUNNERS)
def test_every_function_gets_its_verdict(request, runner, renamed):
    check(request, runner, CASES, renamed=renamed)


@pytest.mark.soak_cases("vitest")
@pytest.mark.slow
@pytest.mark.parametrize("runner", RUNNERS)
def test_the_corpus_passes_without_chaos(request, runner):
    """Otherwise a function could count as correct only because it is broken."""
    check(request, runner, CASES, renamed=True, chaos=False)


@pytest.mark.soak
def test_without_results_the_verdicts_are_those_of_the_column_command(request):
    check(
        request,
        "python",
        selected(["races", "stale_reads", "pages", "batches", "retries", "errors"]),
        reruns=True,
    )


@pytest.mark.slow
@pytest.mark.parametrize("family", CASES)
def test_every_function_has_one_row_and_exists_in_both_languages(family):
    def defined(runner, file):
        return {name for place, name in functions_by_line(runner).items() if place[0] == file and name}

    names = sorted(case.name for case in CASES[family])
    assert names == sorted(name for name in defined("python", f"{family}.py") if not name.startswith("_"))
    assert set(map(camel_case, names)) <= defined("vitest", f"{family}.js")


@pytest.mark.slow
@pytest.mark.parametrize("runner", ["python", "vitest"])
def test_renaming_replaces_words_that_occur_with_words_that_do_not(runner):
    text = "".join(path.read_text() for path in sources(runner))
    occurring = [word for word in (*WORDS, *WORDS.values()) if re.search(rf"\b{re.escape(word)}\b", text)]
    assert occurring == list(WORDS)
