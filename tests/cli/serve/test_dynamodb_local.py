"""The command line of DynamoDB Local. The scripts of the image run as processes, without a container."""

import http.client
import os
import shutil
import socket
import subprocess
import sys
from contextlib import closing, contextmanager
from pathlib import Path

import boto3
import pytest

from trinamo.cli.main import run, trinamo
from trinamo.cli.serve.dev import dev

IMAGE = Path(__file__).resolve().parents[3] / "tools/image"
KEPT = {
    "TableName": "kept",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "N"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("-Xmx1g -Da=b -jar /x/DynamoDBLocal.jar", {"data": Path("trinamo-data"), "shared": False}),
        ("-jar D.jar -inMemory --sharedDb -disableTelemetry", {"data": None, "shared": True}),
        ("-dbPath db -optimizeDbBeforeStartup -port=81", {"data": Path("db/trinamo-data"), "port": 81}),
        ("-jar D.jar --data mine --nodes 1", {"data": Path("mine"), "nodes": 1}),
        (
            "-cors a.test,http://b:1",
            {"cors": ("http://a.test", "https://a.test", "http://b:1"), "data": None},
        ),
        ("--control-token -jar --port 82", {"control_token": "-jar", "port": 82, "local": None}),
    ],
)
def test_options_are_translated(line, expected):
    found = dev.make_context("dev", line.split(), **trinamo.context_settings).params
    assert {name: found.get(name) for name in expected} == expected


@pytest.mark.parametrize(
    ("line", "text"),
    [
        ("-inMemory -dbPath x", "-inMemory and -dbPath cannot be used together"),
        ("-dbPath -sharedDb", "-dbPath needs a value"),
        ("-port eighty", "eighty"),
        ("-jar D.jar -shareDb", "-shareDb"),
    ],
)
def test_a_wrong_option_gets_one_line(line, text, capsys):
    assert run(["dev", *line.split()]) == 2
    [printed] = capsys.readouterr().err.splitlines()
    assert text in printed


def test_the_shell_of_the_image_is_bash():
    """Health checks use `[ a == b ]` and /dev/tcp, which Debian's dash lacks."""
    server_stage = (IMAGE.parents[1] / "Dockerfile").read_text().split("\nFROM ")[2]
    assert "ln -sf /bin/bash /bin/sh" in server_stage


def test_a_derived_image_may_make_the_data_directory_but_no_other_twice(tmp_path):
    (tmp_path / "data").mkdir()
    environment = {**os.environ, "TRINAMO_IMAGE_DATA": str(tmp_path / "data")}

    def mkdir(*words):
        command = [IMAGE / "mkdir", *words]
        return subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, check=False
        ).returncode

    assert [mkdir("data"), mkdir("-m", "777", "./data/"), mkdir("other"), mkdir("other")] == [0, 0, 0, 1]


def text_for_existing_table(db):
    with pytest.raises(db.exceptions.ResourceInUseException) as caught:
        db.create_table(**KEPT)
    return caught.value.response["Error"]["Message"]


@contextmanager
def java(folder, port, **environment):
    path = os.pathsep.join([str(IMAGE), str(Path(sys.executable).parent), os.environ["PATH"]])
    command = f"java -Djava.library.path=./lib -jar DynamoDBLocal.jar -sharedDb -dbPath . -port {port}"
    with subprocess.Popen(
        command.split(),
        cwd=folder,
        env={**os.environ, "PATH": path, "TRINAMO_IMAGE_HOST": "127.0.0.1", **environment},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    ) as server:
        try:
            log = ""
            while "CorsParams:" not in log:
                line = server.stdout.readline()
                assert line, log
                log += line
            yield server, log
        finally:
            server.terminate()
    assert server.returncode == 0


@pytest.mark.slow
def test_the_entry_point_passes_health_checks_and_keeps_its_data(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]

    def status(method, path, **headers):
        with closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
            connection.request(method, path, headers=headers)
            return connection.getresponse().status

    def client(region):
        keys = {"aws_access_key_id": region, "aws_secret_access_key": "any"}
        return closing(boto3.client("dynamodb", region, endpoint_url=f"http://127.0.0.1:{port}", **keys))

    (old := tmp_path / "shared-local-instance.db").write_text("theirs")
    with java(tmp_path, port) as (server, log), client("local") as db:
        assert "are not read or changed" in log
        assert f"Initializing DynamoDB Local with the following configuration:\nPort:\t{port}\n" in log
        assert [status(method, "/") for method in ("GET", "HEAD", "POST")] == [400] * 3
        assert status("GET", "/", Host="host.docker.internal") == 400
        assert status("GET", "/", Accept="text/html, image/gif, image/jpeg, */*; q=0.2") == 400  # from Java
        assert status("GET", "/", Accept="text/html", **{"User-Agent": "Mozilla/5.0"}) == 200
        assert status("GET", "/shell/") == 200
        if sys.platform == "linux" and shutil.which("curl"):
            subprocess.run([IMAGE / "healthcheck", str(server.pid)], check=True)
        db.create_table(**KEPT)
        assert text_for_existing_table(db) == "Table already exists: kept"
        assert "--wording dynamodb-local" in server.stdout.readline()
    with java(tmp_path, port, TRINAMO_WORDING="dynamodb-local"), client("eu-north-1") as db:
        assert text_for_existing_table(db) == "Cannot create preexisting table"
        assert (db.list_tables()["TableNames"], old.read_text()) == (["kept"], "theirs")
