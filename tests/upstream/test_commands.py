"""`trinamo dev --upstream` and `pytest --dynamodb-upstream` as processes, in front of a Trinamo with `--auth` and of moto."""

import gc
import re
import shutil
import socket
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import boto3
import orjson
import pytest

from cli.calls import error_of
from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, python_run, write
from upstream.engines import as_remote, key, table

EXAMPLES = Path(__file__).parents[2] / "docs" / "examples"
KEYS = {"AWS_ACCESS_KEY_ID": "AKIAOFTHEUSER", "AWS_SECRET_ACCESS_KEY": "secret-of-the-user"}

SUITE = {
    "conftest.py": 'import os\nos.environ.update(AWS_ACCESS_KEY_ID="testing", AWS_SECRET_ACCESS_KEY="testing")',
    "test_suite.py": """
import os, signal, boto3, pytest
from freezegun import freeze_time
from tables import ids, names, put, table

@pytest.fixture(scope="module")
def filled(dynamodb_module):
    client = boto3.client("dynamodb")
    client.create_table(**table("orders"))
    put(client, "orders", "fixture")
    return client

@pytest.mark.parametrize("id_", "abcd")
def test_each_begins_with_the_fixtures_data(filled, dynamodb_url, id_):
    with freeze_time("2001-01-01"):
        put(filled, "orders", id_)
    assert (names(filled), ids(filled, "orders")) == (["orders"], [id_, "fixture"])
    if os.environ.get("KILL"):
        os.kill(os.getpid(), signal.SIGKILL)
""",
}


def client_of(url):
    keys = {name.lower(): value for name, value in KEYS.items()}
    return boto3.client("dynamodb", "us-east-1", endpoint_url=url, **keys)


def state_of(client):
    names = client.list_tables()["TableNames"]
    return {name: client.scan(TableName=name)["Items"] for name in names}


@pytest.fixture(scope="module")
def guarded(tmp_path_factory):
    """A Trinamo that checks signatures, with somebody's table `orders`."""
    auth = tmp_path_factory.mktemp("auth") / "keys"
    auth.write_text("[default]\n" + "".join(f"{name.lower()} = {value}\n" for name, value in KEYS.items()))
    with serving("--auth", str(auth), "--nodes", "1") as server:
        client = client_of(server.url)
        client.create_table(**table("orders"))
        client.put_item(TableName="orders", Item=key("theirs"))
        yield server.url, client
        client.close()


THEIRS = {"orders": [key("theirs")]}


@pytest.fixture
def user(monkeypatch, tmp_path):
    for name, value in {**KEYS, "XDG_STATE_HOME": str(tmp_path / "state"), "AWS_REGION": "us-east-1"}.items():
        monkeypatch.setenv(name, value)


@pytest.mark.slow
@pytest.mark.usefixtures("user")
def test_dev_continues_after_a_kill_and_resets_only_its_own_tables(guarded, tmp_path):
    url, engine = guarded
    init = tmp_path / "tables.json"
    init.write_bytes(orjson.dumps([table("orders"), table("mine")]))
    flags = "--upstream", as_remote(url), "--log", "requests"
    with serving(*flags, "--init", str(init)) as server:
        assert server.ready_line.endswith(f"(upstream {as_remote(url)})")
        client = client_of(server.url)
        client.put_item(TableName="mine", Item=key())
        with pytest.raises(client.exceptions.ClientError, match="--allow-writes"):
            client.put_item(TableName="orders", Item=key())
        assert server.view("health")["status"] == "ok"
        assert server.view("cluster")["upstream"]["writes"] == "own tables"
        assert [each["status"] for each in server.view("requests")["requests"]] == [200, 400]
        assert server.try_change("clock", advance=1)[1]["error"].startswith(
            "the clock needs Trinamo's own nodes"
        )
        assert not any(secret in server.complaints() for secret in KEYS.values())
        client.close()
        server.kill()
    assert state_of(engine) == THEIRS | {"mine": [key()]}
    with serving(*flags) as server:
        server.change("reset")
    assert state_of(engine) == THEIRS


@pytest.mark.slow
def test_a_suite_that_is_killed_and_repeated_leaves_other_tables_alone(guarded, tmp_path):
    url, engine = guarded
    write(tmp_path, SUITE)
    environment = {**KEYS, "XDG_STATE_HOME": str(tmp_path / "state")}
    assert "passed" not in pytest_run(tmp_path, f"--dynamodb-upstream={url}", KILL="1", **environment)
    assert len(state_of(engine)) == 2
    assert "4 passed" in pytest_run(tmp_path, f"--dynamodb-upstream={url}", "-n", "2", **environment)
    assert state_of(engine) == THEIRS


@pytest.mark.slow
def test_the_examples_pass_through_an_upstream(guarded, tmp_path):
    url, engine = guarded
    shutil.copytree(
        EXAMPLES, tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("test_least_policy.py")
    )
    output = pytest_run(tmp_path, f"--dynamodb-upstream={url}", "-rs", "-W", "default", **KEYS)
    assert " passed, 1 skipped" in output, output
    assert "failed" not in output
    assert "a fault of n1 needs Trinamo's own nodes" in output
    assert state_of(engine) == THEIRS


@pytest.mark.slow
def test_aws_is_the_regions_endpoint_whatever_the_environment_names(tmp_path):
    """The process cannot leave this machine. It tells a proxy of ours where it wants to go."""
    with socket.create_server(("127.0.0.1", 0)) as proxy, ThreadPoolExecutor(1) as pool:
        proxy.settimeout(60)
        settings = {
            "HTTPS_PROXY": f"http://127.0.0.1:{proxy.getsockname()[1]}",
            "AWS_ENDPOINT_URL": "http://127.0.0.1:1",
        }
        command = ["-m", "trinamo.cli.main", "dev", "--port", "0", "--upstream", "aws://eu-west-1"]
        output = pool.submit(python_run, tmp_path, *command, **settings, **KEYS)
        with proxy.accept()[0] as connection:
            asked = connection.recv(1000)
            connection.sendall(b"HTTP/1.1 403 Forbidden\r\n\r\n")
    assert asked.startswith(b"CONNECT dynamodb.eu-west-1.amazonaws.com:443 ")
    assert output.result().startswith("trinamo: aws://eu-west-1 cannot be used: the proxy")


@pytest.mark.soak
def test_the_examples_have_no_difference_to_a_second_trinamo(guarded, tmp_path):
    url, engine = guarded
    shutil.copytree(EXAMPLES, tmp_path, dirs_exist_ok=True)
    output = pytest_run(tmp_path, f"--dynamodb-compare={url}", "-W", "default", **KEYS)
    assert re.search(rf"compared \d\d\d responses with {url}: no difference", output), output
    assert "failed" not in output
    assert state_of(engine) == THEIRS


@pytest.mark.soak
def test_the_differences_of_all_workers_are_reported_once(moto_url, tmp_path):
    write(tmp_path, SUITE)
    output = pytest_run(tmp_path, f"--dynamodb-compare={moto_url}", "-n", "2", **KEYS)
    assert "4 passed" in output
    assert output.count("the first difference: CreateTable orders (2 times), in test_suite.py::") == 1
    assert (tmp_path / "trinamo-difference.json").exists()


@pytest.mark.parametrize(
    ("flags", "line"),
    [
        ("--allow-writes", "--allow-writes needs --upstream"),
        (
            "--upstream localhost:1",
            "--upstream takes http(s)://HOST[:PORT] or aws://REGION, not 'localhost:1'",
        ),
        ("--upstream http://127.0.0.1:1 --nodes 3", "--nodes needs Trinamo's own nodes"),
        ("--upstream http://127.0.0.1:1 --compare http://127.0.0.1:1", "--compare needs Trinamo's own nodes"),
        ("--compare http://127.0.0.1:1 --processes", "--processes does not work with --compare"),
        ("--compare http://127.1:1 --host 0.0.0.0", "listening beyond loopback needs --auth"),
        ("--upstream http://127.0.0.1:1 --processes", "--processes needs Trinamo's own nodes"),
        ("--upstream http://127.1:1 --host 0.0.0.0", "listening beyond loopback needs --auth"),
        ("--upstream http://127.1:1 --cors *", "--cors '*' needs --auth"),
        ("--upstream http://127.0.0.1:1 --cors *", "--cors '*' needs --auth"),
        ("--compare http://127.0.0.1:1 --host 0.0.0.0", "listening beyond loopback needs --auth"),
    ],
)
def test_wrong_flags_are_refused_in_one_line(flags, line):
    try:
        assert line in error_of("dev", "--port", "0", *flags.split(), status=2)
    finally:
        gc.enable()  # the command disables it until it serves
