"""No child of a test changes a dev cluster that is running, wherever it finds that cluster's URL."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from dynamodb.support.server import command, serving
from javascript.conftest import workspace  # noqa: F401 - a fixture
from testing.fresh_project import pytest_run, python_run, write
from testing.test_subprocess_writes import with_work
from toolchains import FAST_BUILDS, needs

pytestmark = pytest.mark.slow

CHILDREN = Path(__file__).with_name("children")
JAVA_EXAMPLE = Path(__file__).parents[2] / "docs/examples/java"
REFUSAL = "A test run may not change this server"
HEAD = f"""
import json, multiprocessing, os, pathlib, subprocess, sys
from concurrent.futures import ProcessPoolExecutor
import pytest, child

DEV, CHILD = json.loads(pathlib.Path("case.json").read_text())
VARIABLES = {{
    "code": {{}},
    "variable": {{"DDB_ENDPOINT": DEV}},
    "profile": {{"AWS_CONFIG_FILE": os.path.abspath("config")}},
}}
SCRATCH = {{name: os.environ[name] for name in ("PATH", "PYTHONPATH", "AWS_EC2_METADATA_DISABLED")}}
SCRATCH |= dict(AWS_ACCESS_KEY_ID="any", AWS_SECRET_ACCESS_KEY="any", AWS_REGION="us-east-1", AWS_DEFAULT_REGION="us-east-1")

def output_of(*words, **variables):
    ended = subprocess.run([*CHILD, *words], env=SCRATCH | variables, capture_output=True, text=True)
    return ended.stdout + ended.stderr

def assert_refused(output, url):
    assert "{REFUSAL}" in output and url in output, output

@pytest.fixture(params=VARIABLES)
def place(request):
    return request.param
"""
PROGRAM = """
def test_it(dynamodb_url, place):
    assert_refused(output_of(*[DEV] * (place == "code"), **VARIABLES[place]), dynamodb_url)
"""
POOL = """
def test_a_pool_without_dynamodb():
    with ProcessPoolExecutor(1) as pool:
        assert pool.submit(abs, -1).result() == 1

@pytest.mark.filterwarnings("ignore:This process .* is multi-threaded")
@pytest.mark.parametrize("method", multiprocessing.get_all_start_methods())
def test_it(dynamodb_url, place, method):
    with ProcessPoolExecutor(1, multiprocessing.get_context(method)) as pool:
        output = pool.submit(child.delete, DEV if place == "code" else None, VARIABLES[place]).result()
    if method == "fork" and place != "code":  # its requests are still routed, and the tests' cluster has no table
        assert "ResourceNotFoundException" in output or "may not change" in output
    else:
        assert_refused(output, dynamodb_url)
"""
COMMAND = """
@pytest.mark.parametrize("words", [["reset"], ["table", "delete", "notes"]])
def test_it(dynamodb_url, words):
    assert_refused(output_of(*words, "--endpoint", DEV), dynamodb_url)
    assert_refused(output_of(*words, TRINAMO_URL=DEV), dynamodb_url)

def test_a_profile_chooses_no_server(dynamodb_url):
    assert "has the endpoint" in output_of("table", "delete", "notes", **VARIABLES["profile"])

def test_it_may_read(dynamodb_url):
    assert "work" in output_of("scan", "notes", "--endpoint", DEV)
"""


def go_child(folder, _):
    build = ["go", "build", "-o", str(folder / "child"), "."]
    flags = FAST_BUILDS["GOFLAGS"].replace("-vet=off", "")
    subprocess.run(build, cwd=CHILDREN / "go", env=os.environ | {"GOFLAGS": flags}, check=True)
    return [str(folder / "child")]


def java_child(folder, _):
    project = folder / "java"
    write(project, {"src/test/java/shop/ChildTest.java": (CHILDREN / "ChildTest.java").read_text()})
    shutil.copy(JAVA_EXAMPLE / "pom.xml", project)
    subprocess.run(["mvn", "-B", "-q", "test"], cwd=project, env=os.environ | FAST_BUILDS, check=True)
    options = FAST_BUILDS["JAVA_TOOL_OPTIONS"].split()
    return ["java", *options, "-cp", (project / "classpath").read_text(), "shop.ChildTest"]


def node_child(folder, request):
    (folder / "node_modules").symlink_to(request.getfixturevalue("workspace") / "node_modules")
    return ["node", str(shutil.copy(CHILDREN / "child.cjs", folder))]


@pytest.fixture(scope="module")
def dev():
    with serving("--nodes", "1") as server:
        yield server


@pytest.fixture
def url(dev):
    dev.change("reset")
    with with_work(dev.url):
        yield dev.url


@pytest.mark.soak_cases("node", "go", "java")
@pytest.mark.parametrize(
    ("tests", "make_child"),
    [
        pytest.param(POOL, lambda *_: [], id="pool"),
        pytest.param(PROGRAM, lambda *_: [sys.executable, "child.py"], id="script"),
        pytest.param(PROGRAM, node_child, id="node", marks=needs("node")),
        pytest.param(PROGRAM, go_child, id="go", marks=needs("go")),
        pytest.param(PROGRAM, java_child, id="java", marks=needs("java")),
        pytest.param(COMMAND, lambda *_: command(), id="command"),
    ],
)
def test_a_child_leaves_the_dev_cluster_alone(tmp_path, url, request, tests, make_child):
    case = json.dumps([url, make_child(tmp_path, request)])
    config = f"[default]\nendpoint_url = {url}\n"
    write(tmp_path, {"test_a.py": HEAD + tests, "case.json": case, "config": config})
    shutil.copy(CHILDREN / "child.py", tmp_path)
    last_line = (printed := pytest_run(tmp_path)).splitlines()[-1]
    assert last_line.split()[1:3] == ["passed", "in"], printed


def test_the_command_of_trinamo_run_is_such_a_child(tmp_path, url):
    child = sys.executable, str(CHILDREN / "child.py"), url
    assert REFUSAL in python_run(tmp_path, "-m", "trinamo.cli.main", "run", "--", *child)


MOCKED = """
import multiprocessing, os, sys
from concurrent.futures import ProcessPoolExecutor
import boto3, child
from trinamo.testing import mock_dynamodb

AT_IMPORT = boto3.Session().client("dynamodb", "us-east-1").meta.endpoint_url  # it sends nothing

def surroundings():
    return AT_IMPORT, os.environ["AWS_ACCESS_KEY_ID"]

def in_worker(*call):
    with ProcessPoolExecutor(1, multiprocessing.get_context(sys.argv[2])) as pool:
        return pool.submit(*call).result()

if __name__ == "__main__":
    before = in_worker(surroundings)
    with mock_dynamodb() as cluster:
        assert in_worker(surroundings) == (cluster.url, "test")
        print(in_worker(child.delete, sys.argv[1]))
    assert in_worker(surroundings) == before == (AT_IMPORT, "SHELL")
    print("done")
"""


@pytest.mark.parametrize("method", ["spawn"] + ["forkserver"] * (sys.platform != "win32"))
def test_under_a_mock_a_worker_gets_the_variables_of_its_start(tmp_path, url, method):
    write(tmp_path, {"main.py": MOCKED})
    shutil.copy(CHILDREN / "child.py", tmp_path)
    printed = python_run(
        tmp_path, "main.py", url, method, AWS_ACCESS_KEY_ID="SHELL", AWS_SECRET_ACCESS_KEY="a"
    )
    assert (REFUSAL in printed, printed.split()[-1]) == (True, "done"), printed
