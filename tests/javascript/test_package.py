"""The npm package passes its own checks, and the examples of docs/testing/javascript.md work with the packed one."""

import json
import re

import pytest

from javascript.workspace import EXAMPLE, PACKAGE, ROOT, SOURCE, npm
from toolchains import needs

IN_GUIDE = re.compile(r"of the JavaScript example, shortened -->\n```text\n(.*?)```", re.DOTALL)


@pytest.mark.slow
@needs("node")
def test_the_source_passes_its_lint_and_type_check(workspace):
    npm(workspace / SOURCE, "run", "check")


@pytest.mark.slow
@needs("node")
def test_the_example_has_no_type_errors(example):
    example.run("tsc")


@pytest.mark.slow
@needs("node")
@pytest.mark.parametrize(
    "command", [pytest.param(("vitest", "run"), marks=pytest.mark.soak), ("jest",)], ids=["vitest", "jest"]
)
def test_the_example_passes_alone_and_under_trinamo_run(example, command):
    assert "4 passed" in example.run(*command)
    assert "4 passed" in example.run("trinamo", "run", "--", *command)
    assert len(example.servers()) == 2


@pytest.mark.slow
@needs("node")
@pytest.mark.parametrize(
    "command", [("vitest", "run"), pytest.param(("jest",), marks=pytest.mark.soak)], ids=["vitest", "jest"]
)
def test_chaos_finds_the_race_of_the_example_as_the_guide_shows(example, command):
    output = example.run("trinamo", "run", "--chaos", "--chaos-only", "race", "--", *command, status=1)
    shown = IN_GUIDE.search((ROOT / "docs/testing/javascript.md").read_text())[1]
    if "jest" in command:
        shown = shown.replace(".test.mts", ".test.ts")
    assert [line for line in shown.splitlines() if line not in output.splitlines()] == [], output
    assert output.count(": confirmed: ") == 1, output


@pytest.mark.slow
@needs("node")
def test_a_report_names_the_line_in_typescript(project):
    (project.folder / "src/search.ts").write_text("""import { db } from "./notes";
        type Removed = {
          by: "the compiler";
        };
        export const search = (id: string) =>
          db.scan({ TableName: "notes", FilterExpression: "id = :id", ExpressionAttributeValues: { ":id": id } });
    """)
    (project.folder / "test/search.test.ts").write_text(
        'import { search } from "../src/search"; test("a", () => search("init"));'
    )
    assert "src/search.ts:6" in project.run("trinamo", "run", "--advice", "--", "vitest", "run", "search")


@pytest.mark.slow
@needs("node")
def test_the_command_prints_the_helper_in_javascript(project):
    helper = (ROOT / "client/javascript/src/transact.mjs").read_text()
    assert project.run("node", str(project.programs / "trinamo"), "explain", "transact") == helper
    assert (project.programs.parent / "trinamo/dist/python/tools/trinamo/cli/explain/topics.toml").is_file()


def test_the_page_shows_the_settings_of_the_example():
    settings = re.findall(r"`(setupFiles\w*:.*?)`", (ROOT / "docs/testing/javascript.md").read_text())
    for setting, name in zip(settings, ("vitest.config.mts", "jest.config.js"), strict=True):
        assert setting in (EXAMPLE / name).read_text()


def test_the_lock_file_names_no_registry():
    packages = json.loads((PACKAGE / "package-lock.json").read_text())["packages"]
    assert [name for name, package in packages.items() if "resolved" in package] == []
