"""`trinamo run --chaos` gives no verdict on tests that overlap, but still gives one on tests that run one after the other."""

import sys

import pytest

from cli.run.test_chaos import Project
from trinamo.cli.run.chaos_adapter.runner_flags import with_configured_flags
from trinamo.cli.run.chaos_adapter.serial_runners import may_be_parallel

pytestmark = pytest.mark.slow

# Each letter of an order sends the next request of one test. A file tells the ordinary execution from the later ones.
SUITE = """
import os
from adapter import item, send, values

is_first = not os.path.exists("cache")
open("cache", "w").close()

def own_key():
    return item(pk=os.urandom(8).hex(), sk="1")

def ships():
    key = own_key()
    yield send("PutItem", Item=key)
    yield send("GetItem", Key=key, ConsistentRead=True)

def rates():
    key = own_key()
    yield send("UpdateItem", Key=key, UpdateExpression="SET stars = :stars", **values(stars=4))
    yield send("GetItem", Key=key, ConsistentRead=True, ProjectionExpression="stars")
    yield send("UpdateItem", Key=key, UpdateExpression="REMOVE stars")

def expires():
    key = own_key()
    yield send("DeleteItem", Key=key)
    yield send("GetItem", Key=key, ConsistentRead=True, ProjectionExpression="ends")

def caches():
    yield is_first and send("Query", KeyConditionExpression="pk = :pk", **values(pk="prices"))

tests = {{"s": ships(), "r": rates(), "e": expires(), "c": caches()}}
for letter in {first!r} if is_first else {later!r}:
    next(tests[letter])
"""
REMEDY = "go test -p 1 -parallel 1"


def chaos(tmp_path, first, later, *flags):
    project = Project(tmp_path)
    (tmp_path / "test_shop.py").write_text(SUITE.format(first=first, later=later))
    return project.chaos(flags=["--chaos-only", "lost_answer", *flags], tells="")


def test_overlapping_tests_get_no_verdict_and_the_remedy(tmp_path):
    (tmp_path / "shop_test.go").write_text("t.Parallel()")
    result = chaos_under(
        "go", tmp_path, "ssrrere", "ssreerr", "--baseline", "known.json", "--update-baseline"
    )
    assert result.returncode == 1, result.stderr
    assert "no verdict: tests overlap" in result.stderr
    assert REMEDY in result.stderr
    assert "such as a cache" not in result.stderr
    assert not (tmp_path / "known.json").exists()


@pytest.mark.parametrize(
    ("first", "later", "has_remedy"),
    [
        ("ssrrree", "ssrrree", False),
        ("ssrrrcee", "ssrrrcee", False),
        ("ssrrerce", "ssrrerce", False),
        ("ssrrree", "sseerrr", True),
    ],
    ids=["plain", "cache", "cache_and_two_items_in_one_test", "shuffled"],
)
def test_serial_tests_get_a_verdict(tmp_path, first, later, has_remedy):
    result = chaos(tmp_path, first, later)
    assert (result.returncode, "no findings" in result.stderr) == (0, True), result.stderr
    assert ("did not examine" in result.stderr) == ("c" in first or first != later), result.stderr
    assert (REMEDY in result.stderr) == has_remedy


def chaos_under(name, tmp_path, first, later, *more, suite=SUITE):
    """Run the suite through a script that has the name of a runner."""
    project = Project(tmp_path)
    (tmp_path / "test_shop.py").write_text(suite.format(first=first, later=later))
    (runner := tmp_path / name).write_text(f'#!/bin/sh\nexec "{sys.executable}" -SB test_shop.py\n')
    runner.chmod(0o755)
    flags = "--init", "shop.json", "--chaos", "-v", "--chaos-only", "lost_answer"
    return project.trinamo("run", *flags, *more, "--", f"./{name}", "test", tells="")


@pytest.mark.parametrize(
    ("source", "later", "status"),
    [
        ("dynamodb t.Parallel() t.Parallel()", "sseerrr", 1),
        ("dynamodb t.Run( t.Parallel()", "sseerrr", 1),
        ("dynamodb t.Parallel()", "sseerrr", 0),
        ("dynamodb t.Parallel() t.Parallel()", "ssrrree", 0),
        ("t.Parallel() t.Parallel()", "sseerrr", 0),
    ],
)
def test_parallel_go_tests_get_no_verdict_if_they_only_change_places(tmp_path, source, later, status):
    (tmp_path / "shop_test.go").write_text(source)
    result = chaos_under("go", tmp_path, "ssrrree", later)
    assert (result.returncode, "no verdict" in result.stderr) == (status, bool(status)), result.stderr


SHUFFLED_MAP = """
import os
from adapter import item, send

is_first = not os.path.exists("cache")
open("cache", "w").close()
for name in {first!r} if is_first else {later!r}:
    send("PutItem", Item=item(pk=name, sk="1"))
    send("GetItem", Key=item(pk=name, sk="1"), ConsistentRead=True)
"""


def test_a_serial_loop_over_a_map_keeps_the_verdict_beside_parallel_tests(tmp_path):
    (tmp_path / "shop_test.go").write_text("dynamodb t.Parallel() t.Parallel()")
    result = chaos_under("go", tmp_path, "abc", "cab", suite=SHUFFLED_MAP)
    assert (result.returncode, REMEDY in result.stderr) == (0, True), result.stderr


@pytest.mark.parametrize(("go_flags", "status"), [("-p=1 -parallel=1", 0), ("-parallel=1 -parallel=4", 1)])
def test_go_flags_in_the_environment_can_make_a_run_serial(tmp_path, monkeypatch, go_flags, status):
    monkeypatch.setenv("GOFLAGS", go_flags)
    (tmp_path / "shop_test.go").write_text("dynamodb t.Parallel() t.Parallel()")
    result = chaos_under("go", tmp_path, "ssrrere", "ssreerr")
    assert (result.returncode, "no verdict" in result.stderr) == (status, bool(status)), result.stderr


def test_overlapping_tests_get_no_verdict_if_a_file_configures_their_runner(tmp_path):
    (tmp_path / "gradle.properties").write_text("org.gradle.parallel=true")
    result = chaos_under("gradlew", tmp_path, "ssrrere", "ssreerr")
    assert (result.returncode, "no verdict" in result.stderr) == (1, True), result.stderr


@pytest.mark.parametrize("runner", ["mvnw", "check"])
def test_the_threads_of_a_test_under_a_serial_or_unknown_runner_keep_the_verdict(tmp_path, runner):
    result = chaos_under(runner, tmp_path, "ssrrere", "ssreerr")
    assert (result.returncode, "did not examine" in result.stderr) == (0, True), result.stderr
    assert REMEDY in result.stderr


PARALLEL_BELOW = {
    "go.mod": "module x.test/shop",
    "a_test.go": "dynamodb",
    "e2e/b_test.go": "dynamodb t.Parallel()",
}


def parallel_if(constraint):
    return PARALLEL_BELOW | {"e2e/b_test.go": f"//go:build {constraint}\n\ndynamodb t.Parallel()"}


def forks_in_profile(head):
    return {"pom.xml": f"<profile><id>ci</id></profile><profile>{head}<forkCount>4</forkCount></profile>"}


@pytest.mark.parametrize(
    ("command", "files", "is_serial"),
    [
        ("go test ./...", {"a_test.go": "go work()"}, True),
        ("go test ./...", {"a_test.go": "t.Parallel()"}, False),
        ("go test -parallel=1 ./...", {"a_test.go": "t.Parallel()"}, True),
        ("go test -parallel 1 ./...", {"a_test.go": "", "b/b_test.go": ""}, False),
        ("go test -p 1 -parallel 16 ./...", {"a_test.go": "t.Parallel()", "b/b_test.go": ""}, False),
        ("go test -p 1 -parallel 1 ./...", {"a_test.go": "t.Parallel()", "b/b_test.go": ""}, True),
        ("go test ./...", {"db/a_test.go": "dynamodb", "math/b_test.go": "t.Parallel()"}, True),
        ("go test ./...", {"db/a_test.go": "dynamodb", "api/b_test.go": 'import "shop/db"'}, False),
        ("mvn test", {"pom.xml": "<forkCount>1</forkCount><!-- <parallel>all</parallel> -->"}, True),
        ("mvn test", {"pom.xml": "<forkCount>1C</forkCount>"}, False),
        ("mvn test", {"pom.xml": "<parallel>methods</parallel>"}, False),
        ("mvn test", {"junit-platform.properties": "junit.jupiter.execution.parallel.enabled=false"}, True),
        ("./gradlew test", {"build.gradle": "maxParallelForks = 1 // parallel = true is flaky"}, True),
        ("./gradlew test --parallel", {}, False),
        ("go test ./db", {"db/a_test.go": "dynamodb", "api/b_test.go": 'import "shop/db"'}, True),
        ("go test ./db/... ./api", {"db/a_test.go": "dynamodb", "api/b_test.go": 'import "shop/db"'}, False),
        (
            "go test ./...",
            {"go.mod": "module x/shop", "a.go": "dynamodb", "t/b_test.go": '"x/shop" t.Parallel()'},
            False,
        ),
        ("go test ./...", {"a_test.go": "// t.Parallel() is flaky", ".cache/b_test.go": ""}, True),
        ("go test -cpu 1 ./...", {"a_test.go": "t.Parallel()"}, False),
        (
            "mvn test -Da.parallel.enabled=false",
            {"junit-platform.properties": "a.parallel.enabled=true"},
            True,
        ),
        ("mvn test -DforkCount=1", {"pom.xml": "<forkCount>${forkCount}</forkCount>"}, True),
        ("mvn test -DforkCount=1", {"testng.xml": '<suite parallel="true">'}, False),
        ("mvn -T 1 test", {}, True),
        ("mvn -T1C test", {}, False),
        ("./gradlew test", {"build.gradle": "/* maxParallelForks = 4 */"}, True),
        ("go test ./...", {"order/a_test.go": "dynamodb", "m/b_test.go": 'json:"order" t.Parallel()'}, True),
        ("go test ./e2e", {"db/a_test.go": "dynamodb", "e2e/b_test.go": ""}, True),
        ("./gradlew test", {"build.gradle.kts": "detekt { parallel = true }"}, True),
        ("./gradlew test", {"build.gradle.kts": 'properties["junit.parallel.enabled"] = "true"'}, False),
        ("./gradlew test", {"build.gradle": "useTestNG { parallel 'methods' }"}, False),
        ("mvn test", {"pom.xml": "<parallel>${mode}</parallel><forkCount>${forks}</forkCount>"}, True),
        ("mvn.cmd test", {"pom.xml": "<project/>"}, True),
        ("mvn -T 4 test", {"pom.xml": "<project/>"}, False),
        (
            "mvn test",
            {"src/junit-platform.properties": "junit.jupiter.execution.parallel.enabled=true"},
            False,
        ),
        ("./gradlew test", {"build.gradle": "maxParallelForks = 2"}, False),
        ("make test", {}, True),
        ("go test", PARALLEL_BELOW, True),
        ("go test -run TestOrder", PARALLEL_BELOW, True),
        ("go test x.test/shop", PARALLEL_BELOW, True),
        ("go test x.test/shop/e2e", PARALLEL_BELOW, False),
        ("go test x.test/shop/...", PARALLEL_BELOW, False),
        ("go test -C e2e", PARALLEL_BELOW, False),
        ("go test -C=e2e", PARALLEL_BELOW, False),
        ("go test a_test.go", {"a_test.go": "//go:build e2e\n\ndynamodb"}, True),
        ("go test all", PARALLEL_BELOW, False),
        ("go test ./...", parallel_if("e2e"), True),
        ("go test -tags e2e ./...", parallel_if("e2e"), False),
        ("go test -tags=db,e2e ./...", parallel_if("e2e && db"), False),
        ("go test -tags=db ./...", parallel_if("e2e && db"), True),
        ("go test -tags=db ./...", parallel_if("e2e || db"), False),
        ("go test -tags=short ./...", parallel_if("!short"), True),
        ("go test ./...", parallel_if("!short && !race && go1.22 && (linux || darwin)"), False),
        ("mvn test", forks_in_profile("<id>fast</id>"), True),
        ("mvn test -Pci,fast", forks_in_profile("<id>fast</id>"), False),
        ("mvn test -P+fast", forks_in_profile("<id>fast</id>"), False),
        ("mvn test -P fast", forks_in_profile("<id>fast</id>"), False),
        ("mvn test -P !fast", forks_in_profile("<id>fast</id>"), True),
        ("mvn test", forks_in_profile("<id>fast</id><activation><jdk>17</jdk></activation>"), False),
        ("mvn test", {"pom.xml": "<execution><id>parallel-tests</id></execution>"}, True),
        ("./gradlew test --parallel --max-workers=1", {"build.gradle": "maxParallelForks = 4"}, True),
        ("./gradlew test --max-workers 12", {"build.gradle": "maxParallelForks = 4"}, False),
        ("./gradlew test --max-workers=1", {"junit-platform.properties": "a.parallel.enabled=true"}, False),
    ],
)
def test_the_settings_of_a_runner_show_whether_it_is_serial(tmp_path, command, files, is_serial):
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text(text)
    assert may_be_parallel(command.split(), tmp_path) != is_serial


PROPERTIES, CONFIG = "app/gradle.properties", "app/.mvn/maven.config"
PARALLEL_GRADLE = {PROPERTIES: "org.gradle.parallel=true"}
SERIAL_GO = {"app/a_test.go": "t.Parallel()", "goenv": "GOPROXY=off\nGOFLAGS=-count=1 -parallel=1\n"}


@pytest.mark.parametrize(
    ("command", "files", "variables", "is_serial"),
    [
        ("gradle test", PARALLEL_GRADLE, {}, False),
        ("gradle test", {PROPERTIES: "a=b\r\n  org.gradle.parallel : TRUE \r\n"}, {}, False),
        ("gradle test", {PROPERTIES: "#org.gradle.parallel=true\n! org.gradle.parallel=true"}, {}, True),
        ("gradle test", {PROPERTIES: "org.gradle.configuration-cache=true"}, {}, False),
        ("gradle test", {PROPERTIES: "org.gradle.configuration-cache.parallel=true"}, {}, True),
        ("gradle test", {PROPERTIES: "org.gradle.parallel=true\norg.gradle.workers.max=1"}, {}, True),
        ("gradle test --max-workers=4 --parallel", {PROPERTIES: "org.gradle.workers.max=1"}, {}, False),
        ("gradle test", {"settings.gradle": "", "gradle.properties": "org.gradle.parallel=true"}, {}, False),
        ("gradle test", {"home/gradle.properties": "org.gradle.parallel=true"}, {}, False),
        ("gradle test", PARALLEL_GRADLE | {"home/gradle.properties": "org.gradle.parallel=false"}, {}, True),
        ("gradle test", {}, {"GRADLE_OPTS": "-Xmx1g -Dorg.gradle.parallel=true"}, False),
        ("gradle test -Dorg.gradle.parallel=true", {}, {}, False),
        ("gradle test -Dorg.gradle.parallel=false", PARALLEL_GRADLE, {}, True),
        ("gradle test --no-parallel", PARALLEL_GRADLE, {}, True),
        ("gradle test --no-parallel --configuration-cache", {}, {}, False),
        (
            "gradle test --no-configuration-cache",
            {PROPERTIES: "org.gradle.configuration-cache=true"},
            {},
            True,
        ),
        ("mvn test", PARALLEL_GRADLE, {}, True),
        ("mvn test", {CONFIG: "-B -T 4"}, {}, False),
        ("mvn test", {CONFIG: "--threads\n1C\n"}, {}, False),
        ("mvn test", {CONFIG: "# -T 4\n-B"}, {}, True),
        ("mvn test", {".mvn/maven.config": "-T4"}, {}, False),
        ("mvn test -T 1", {CONFIG: "-T 4"}, {}, True),
        ("mvn test", {CONFIG: "-DforkCount=1", "app/pom.xml": "<forkCount>2</forkCount>"}, {}, True),
        ("mvn test", {}, {"MAVEN_ARGS": "-B -T 2"}, False),
        ("go test ./...", SERIAL_GO, {}, True),
        ("go test ./...", SERIAL_GO, {"GOFLAGS": "-count=1"}, False),
        ("go test -parallel 4 ./...", SERIAL_GO, {}, False),
    ],
)
def test_a_runner_has_the_flags_of_its_files_and_variables_unless_the_command_overrides_them(
    tmp_path, command, files, variables, is_serial
):
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes(text.encode())
    environment = {"GOENV": str(tmp_path / "goenv"), "GRADLE_USER_HOME": str(tmp_path / "home"), **variables}
    arguments = with_configured_flags(command.split(), environment, tmp_path / "app")
    assert may_be_parallel(arguments, tmp_path / "app") != is_serial
