"""The examples of Java and Go in docs/testing/run.md, with their real toolchains and SDKs."""

import json
import os
import re
import shutil
import socket
import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from urllib.parse import urlsplit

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
MORE_IN_GO = """package shop
import ("os"; "testing")
func TestThrottled(t *testing.T) {
    box := sandbox(t)
    control(t, "POST", "faults", map[string]any{"verb": "throttle", "count": 1, "sandbox": box.ID}, new(any))
    if _, err := Total(t.Context(), box.Client, "bo"); err != nil { t.Fatal(err) }
    var report struct{ Requests int }
    if control(t, "GET", "sandboxes/"+box.ID, nil, &report); report.Requests != 2 { t.Fatal(report) }
}
func TestWrongFault(t *testing.T) { control(t, "POST", "faults", map[string]any{}, new(any)) }
func TestKilled(t *testing.T) {
    sandbox(t)
    os.WriteFile("../url", []byte(os.Getenv("TRINAMO_URL")), 0o600)
    self, _ := os.FindProcess(os.Getpid())
    self.Kill()
    select {}
}
"""
KILLED_IN_JAVA = """package shop;
import java.nio.file.*;
class ZKilledTest {
    @org.junit.jupiter.api.Test
    void halts() throws Exception {
        Files.writeString(Path.of("url"), Sandbox.getenv("TRINAMO_URL"));
        Runtime.getRuntime().halt(9);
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
    status, output, results = run(project, ["--chaos", "-v", *flags], command)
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


DISCOUNT_IN_GO = """package shop
import ("context"; "github.com/aws/aws-sdk-go-v2/aws"; "github.com/aws/aws-sdk-go-v2/feature/dynamodb/attributevalue"
    "github.com/aws/aws-sdk-go-v2/service/dynamodb")
func Discount(ctx context.Context, db *dynamodb.Client, order Order) error {
    key, _ := attributevalue.MarshalMap(map[string]string{"customer": order.Customer, "id": order.ID})
    found, err := db.GetItem(ctx, &dynamodb.GetItemInput{TableName: table(), Key: key, ConsistentRead: aws.Bool(true)})
    if err != nil { return err }
    attributevalue.UnmarshalMap(found.Item, &order)
    order.Cents -= 10
    return Place(ctx, db, order)
}
"""
ONE_LINE_IN_GO = """package shop
import ("errors"; "testing")
func TestDiscount(t *testing.T) {
    db, order := sandbox(t).Client, Order{"ada", "1", 300}
    if err := errors.Join(Place(t.Context(), db, order), Discount(t.Context(), db, order)); err != nil { t.Fatal(err) }
}
"""


@pytest.mark.slow
@needs("go")
def test_two_calls_on_one_line_of_a_go_test_are_two_calls(tmp_path):
    project = shutil.copytree(DOCS / "examples/go", tmp_path / "go")
    (project / "discount.go").write_text(DISCOUNT_IN_GO)
    (project / "orders_test.go").write_text(ONE_LINE_IN_GO)
    status, output, results = run(project, ["--chaos", "--chaos-only", "race"], ["go", "test", "./..."])
    assert (status, [(each["ruleId"], each["level"]) for each in results]) == (1, [("race", "error")]), output


@pytest.mark.slow
@needs("java")
def test_mvn_test_passes_and_chaos_names_the_test_the_request_and_the_line(tmp_path):
    """Chaos begins only if the undisturbed execution passes."""
    project = shutil.copytree(DOCS / "examples/java", tmp_path / "java")
    (project / "src/test/java/shop/SkippedTest.java").write_text(SKIPPED_IN_JAVA)
    test, path = "OrdersTest > totalAddsAllOrders()", "src/main/java/shop/Orders.java"
    only = "--chaos-only", "short_pages"  # each execution starts two JVMs
    assert_finds_the_unread_page(project, ["mvn", "-B", "test"], test, path, "table.query(", only)


@pytest.mark.slow
@needs("go")
def test_the_cache_of_go_skips_no_package_and_the_users_godebug_is_kept(tmp_path):
    (tmp_path / "go.mod").write_text("module example.com/early\n\ngo 1.25\n")
    (tmp_path / "early_test.go").write_text(
        'package early\nimport ("os"; "testing")\nvar debug = os.Getenv("GODEBUG")\n'
        "func TestEarly(t *testing.T) { t.Log(debug) }\n"
    )
    command = "env", "GODEBUG=panicnil=1", "trinamo", "run", "--", "go", "test", "-v", "./..."
    for _ in range(2):
        status, output = plain(tmp_path, *command)
        assert (status, "(cached)" in output, "panicnil=1," in output) == (0, False, True), output


def plain(project, *command, has_trinamo=True):
    """Run a command without `trinamo run`. Return its exit status and its output."""
    folders = [each for each in os.get_exec_path() if not shutil.which("trinamo", path=each)]
    path = os.pathsep.join([str(Path(sys.executable).parent)] * has_trinamo + folders)
    ended = subprocess.run(
        command,
        cwd=project,
        env=os.environ | FAST_BUILDS | {"PATH": path, "AWS_EC2_METADATA_DISABLED": "true"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=900,
        check=False,
    )
    return ended.returncode, ended.stdout


def assert_the_server_ends(project):
    """Wait until the server refuses connections. The killed test has written its URL."""
    url = urlsplit((project / "url").read_text())
    with suppress(ConnectionError):
        for _ in range(3):  # a server that stays may close an idle connection
            with socket.create_connection((url.hostname, url.port), timeout=60) as connection:
                assert connection.recv(1) == b""
        pytest.fail("the server still accepts connections")


@pytest.mark.slow
@needs("go")
def test_plain_go_test_starts_a_server_that_ends_even_after_a_kill(tmp_path):
    project = shutil.copytree(DOCS / "examples/go", tmp_path / "go")
    package = project / "orders"  # the template is above the package
    package.mkdir()
    for source in project.glob("*.go"):
        source.rename(package / source.name)
    (package / "more_test.go").write_text(MORE_IN_GO)
    status, output = plain(project, "go", "test", "./...", "-run", "Total|Throttled")
    assert status == 0, output
    status, output = plain(project, "go", "test", "./...", "-run", "WrongFault|Killed")
    assert "signal: killed" in output
    assert re.search(r"400 Bad Request: .*verb", output), output
    assert_the_server_ends(project)
    status, output = plain(project, "go", "test", "./...", "-run", "Zero", has_trinamo=False)
    assert (status, "pipx install" in output) == (1, True), output
    (project / "template.yaml").write_text("Resources: [")
    status, output = plain(project, "go", "test", "./...", "-run", "Total|Throttled")
    assert (status, "trinamo did not start" in output, "template.yaml" in output) == (1, True, True), output


@pytest.mark.soak
@pytest.mark.slow
@needs("java")
def test_plain_mvn_test_starts_a_server_that_ends_even_after_a_kill(tmp_path):
    project = shutil.copytree(DOCS / "examples/java", tmp_path / "java")
    (project / "src/test/java/shop/ZKilledTest.java").write_text(KILLED_IN_JAVA)
    _, output = plain(project, "mvn", "-B", "test", "-Dsurefire.runOrder=alphabetical")
    assert re.search(r"Tests run: 2, Failures: 0, Errors: 0, .*OrdersTest", output), output
    assert "Process Exit Code: 9" in output
    assert_the_server_ends(project)
    status, output = plain(project, "mvn", "-B", "surefire:test", "-Dtest=OrdersTest", has_trinamo=False)
    assert (status, "pipx install" in output) == (1, True), output
