"""The API pages are complete, and say what to await. `test_the_generated_pages_are_current` keeps them current."""

import importlib
import re

import pytest

from project.public_surface import recorded_lines
from project.reference import DOCS

PAGES = {name: (DOCS / f"reference/{name}.md").read_text(encoding="utf-8") for name in ("client", "testing")}


@pytest.mark.parametrize("package", PAGES)
def test_every_exported_name_has_a_description(package: str) -> None:
    prose = re.sub(r"```python\n.*?```\n\n", "", PAGES[package], flags=re.DOTALL)
    described = re.findall(r"^### (\w+)\n\n[\w`]", prose, re.MULTILINE)
    assert set(importlib.import_module(f"trinamo.{package}").__all__) - set(described) == set()


def test_exactly_the_coroutine_functions_are_awaited() -> None:
    shown = dict(re.findall(r"^#### (\S+)\n\n```python\n(await )?", "".join(PAGES.values()), re.MULTILINE))
    assert {"VerbMethods.crash_at", "VerbMethods.partition", "ClusterFaults.crash", "TrioCluster.via"} <= set(
        shown
    )
    coroutines = set(re.findall(r"^async ([\w.]+)", "\n".join(recorded_lines()), re.MULTILINE))
    assert {name for name, is_awaited in shown.items() if is_awaited} == coroutines & set(shown)


def test_connect_lists_the_defaults_that_the_manual_links_to() -> None:
    assert "async with connect(\n" in PAGES["client"]
    assert "By default, 60 seconds" in PAGES["client"]


def test_no_parameter_is_left_out() -> None:
    assert "Schema(\n    cls: " in PAGES["client"]
    assert "`probability: " in PAGES["testing"].split("### RequestFilter")[1].split("###")[0]
