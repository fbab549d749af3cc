"""Findings of the npm package name lines of the source, or say that they cannot. `newest_runners.py` has the newest Vitest."""

import re
import shlex

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

SAMPLE = PROJECT.with_name("newest")
# It hides the maps, as a new release of Vitest could.
WITHOUT_MAPS = """
for (const { id, meta } of globalThis.__vitest_worker__.evaluatedModules.idToModuleMap.values()) {
  if (!id.endsWith("src/views.ts")) continue;
  meta.code = meta.code.replaceAll("sourceMappingURL", "");
  delete meta.sourceMap;
}
"""


def confirmed(output):
    return re.findall(r"^(\S+): confirmed", output, re.MULTILINE)


def test_the_repeat_command_finds_the_same_line_again(workspace):
    project = Project(workspace, SAMPLE)
    project.configure()
    flags = "--init=tables.json", "--chaos-only=race"
    output = project.run(project.programs / "trinamo", "run", *flags, "--", "vitest", "run", status=1)
    command = shlex.split(re.search(r"repeat: +npx trinamo (.*)", output)[1])
    again = project.run(project.programs / "trinamo", *command, status=1)
    assert confirmed(again) == confirmed(output) == ["src/views.ts:16"], again
    assert "source map" not in output


def test_without_a_source_map_there_is_one_warning_and_no_comment_counts(workspace):
    project = Project(workspace, SAMPLE)
    source, test = project.folder / "src/views.ts", project.folder / "test/views.test.ts"
    source.write_text((source.read_text() + "\n" * 50).replace("\n", " // chaos: accept race\n"))
    test.write_text(test.read_text() + WITHOUT_MAPS)
    output = project.run("trinamo", "run", "--chaos-only=race", "--", "vitest", "run", status=1)
    assert output.count("no source map for src/views.ts") == len(confirmed(output)) == 1, output
    assert "view (compiled)" in output
