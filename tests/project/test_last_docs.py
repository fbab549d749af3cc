"""The recipes and examples of the last release's docs pass on today's code. `tools/test-last-docs` runs this file."""

import pytest

import last_release
from javascript.conftest import workspace  # noqa: F401 - a fixture
from javascript.workspace import Project
from project.test_docs import run_examples, run_recipes
from sdks.test_java_and_go import run
from toolchains import needs

pytestmark = pytest.mark.soak  # it needs the git history

# The changelog's upgrade steps, where those docs need one: a file, its text, and the text after the step.
UPGRADE_STEPS = [
    (
        "recipes/test_client_values.py",
        'put(Order("a", "paid"))  # a new',
        'put(Order("a", "paid"), replace=True)  # a new',
    ),
]


@pytest.fixture
def docs(tmp_path):
    if not last_release.is_in_history():
        pytest.skip("this copy lacks the git history: use a full clone, or run git fetch --unshallow")
    last_release.extract(tmp_path, "docs/recipes", "docs/examples")
    for name, before, after in UPGRADE_STEPS:
        file = tmp_path / "docs" / name
        text = file.read_text(encoding="utf-8")
        assert text.count(before) == 1, name
        file.write_text(text.replace(before, after), encoding="utf-8")
    return tmp_path / "docs"


def test_the_recipes_pass(docs):
    run_recipes(docs / "recipes", is_long=False)


def test_the_python_examples_pass(docs):
    run_examples(docs / "examples")


@needs("node")
@pytest.mark.parametrize("command", ["tsc", "jest", "vitest run"])
def test_the_javascript_example_passes(docs, workspace, command):  # noqa: F811
    Project(workspace, docs / "examples/javascript").run(*command.split())


@pytest.mark.parametrize(
    ("language", "command"),
    [
        pytest.param("go", "go test ./...", marks=needs("go")),
        pytest.param("java", "mvn -B test", marks=needs("java")),
    ],
    ids=["go", "java"],
)
def test_the_example_passes_under_trinamo_run(docs, language, command):
    status, output, findings = run(docs / "examples" / language, [], command.split())
    assert (status, findings) == (0, []), output
