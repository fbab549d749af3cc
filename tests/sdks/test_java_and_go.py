"""The examples of Java and Go in docs/testing/run.md, with their real toolchains and SDKs."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from toolchains import FAST_BUILDS, needs

DOCS = Path(__file__).resolve().parents[2] / "docs"
EXCERPT = re.compile(r"<!-- from: (\S+) -->\n```\w+\n(.*?)^```$", re.DOTALL | re.MULTILINE)
SKIPPED_IN_GO = """package shop
import "testing"
func TestSkipped(t *testing.T) {
    Total(t.Context(), sandbox(t).Client, "ada")
    t.Skip()
}
"""
SKIPPED_IN_JAVA = """package shop;
import org.junit.jupiter.api.*;
class SkippedTest {
    @org.junit.jupiter.api.extension.RegisterExtension
    final Sandbox sandbox = new Sandbox();
    @Test
    void aborts() {
        Assumptions.assumeTrue(new Orders(sandbox.enhanced).total("ada") > 0);
    }
}
"""


def test_the_code_on_the_page_is_that_of_the_examples():
    excerpts = EXCERPT.findall((DOCS / "testing/run.md").read_text())
    assert len(excerpts) == 2
    for path, code in excerpts:
        assert code in (DOCS / path).read_text()


def run(project, flags, command):
    """Return the exit status, the output, and the results in the SARIF report."""
    trinamo = sys.executable, "-m", "trinamo.cli.main", "run", "--init", "template.yaml"
    ended = subprocess.run(
        [*trinamo, "--sarif", "found.sarif", *flags, "--", *command],
        cwd=project,
        env=os.environ | FAST_BUILDS,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=900,
        check=False,
    )
    return (
        ended.returncode,
        ended.stdout,
        json.loads((project / "found.sarif").read_text())["runs"][0]["results"],
    )


def assert_finds_the_unread_page(project, command, test, path=None, code=None, flags=()):
    """If a `path` is given, the finding must also name the line of that file that has the `code`."""
    status, output, results = run(project, ["--chaos", *flags], command)
    found = [(each["ruleId"], each["level"], each["properties"]["tests"]) for each in results]
    assert (status, found) == (0, [("short_pages", "warning", [test])]), output
    assert "request:  Query {" in output
    assert "chaos examined 2 tests" in output
    assert "skipped 1 test that reported the outcome skipped" in output
    if path is not None:
        lines = (project / path).read_text().splitlines()
        [number] = [number for number, line in enumerate(lines, 1) if code in line]
        assert f"\n{path}:{number}: advice: " in output


@pytest.mark.slow
@needs("go")
def test_go_test_passes_and_chaos_names_the_test_the_request_and_with_the_header_the_line(tmp_path):
    project, command = shutil.copytree(DOCS / "examples/go", tmp_path / "go"), ["go", "test", "./..."]
    (project / "skipped_test.go").write_text(SKIPPED_IN_GO)
    status, output, results = run(project, [], command)
    assert (status, results) == (0, []), output
    assert "the adviser examined 5 requests of 3 tests" in output
    # Go's test cache now has a result for this command.
    assert_finds_the_unread_page(project, command, "TestTotalAddsAllOrders", "orders.go", "db.Query(")
    (project / "caller_test.go").unlink()
    helper = project / "sandbox_test.go"
    helper.write_text(re.sub(r".*callerHeader.*\n", "", helper.read_text()))
    assert_finds_the_unread_page(project, command, "TestTotalAddsAllOrders")


@pytest.mark.slow
@needs("java")
def test_mvn_test_passes_and_chaos_names_the_test_the_request_and_the_line(tmp_path):
    """Chaos begins only if the undisturbed execution passes."""
    project = shutil.copytree(DOCS / "examples/java", tmp_path / "java")
    (project / "src/test/java/shop/SkippedTest.java").write_text(SKIPPED_IN_JAVA)
    test, path = "OrdersTest > totalAddsAllOrders()", "src/main/java/shop/Orders.java"
    only = "--chaos-only", "short_pages"  # each execution starts two JVMs
    assert_finds_the_unread_page(project, ["mvn", "-B", "test"], test, path, "table.query(", only)
