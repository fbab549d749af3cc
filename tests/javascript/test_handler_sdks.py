"""The SDK of a Node.js handler reaches the cluster and never AWS, even if it ignores the endpoint variables."""

import shutil
from pathlib import Path

import pytest

from cli.serve.test_python_handlers import client_of, ride, wait_for_output, write
from javascript.handler_project import call, running
from javascript.workspace import npm
from s3.moto_server import serving_s3
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

V2 = 'new (require("aws-sdk/clients/dynamodb"))({}).putItem(put).promise()'
V3 = 'new (require("@aws-sdk/client-dynamodb").DynamoDB)({}).putItem(put)'
WRITES = {
    "v2": V2,
    "v2 without TLS": V2.format("{ sslEnabled: false }"),
    "v2 with a proxy": V2.format('{ httpOptions: { proxy: "http://127.0.0.1:1" } }'),
    "v2 with an agent": V2.format('{ httpOptions: { agent: new (require("https").Agent)() } }'),
    "early v3": V3,
    "v3": V3.replace('"@aws', '"../current/node_modules/@aws'),
}


@pytest.fixture(scope="module")
def old_sdks(tmp_path_factory):
    folder = shutil.copytree(Path(__file__).with_name("old_sdks"), tmp_path_factory.mktemp("sdks") / "old")
    npm(folder, "ci", "--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline")
    return folder


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch, old_sdks):
    monkeypatch.chdir(tmp_path)
    Path("node_modules").symlink_to(old_sdks / "node_modules")
    write(
        "fare code/app.js",
        "exports.handler = async (event) => void (await eval(event.Records[0].dynamodb.Keys.id.S));",
    )


@pytest.mark.parametrize("flags", [(), ("--auth", "keys")], ids=["open", "auth"])
def test_each_sdk_writes_to_the_cluster(workspace, flags):
    Path("current").symlink_to(workspace)
    write("keys", "[default]\naws_access_key_id = any\naws_secret_access_key = any\n")
    codes = [
        f'const put = {{ TableName: "sums", Item: {{ id: {{ S: "{name}" }} }} }}; {code}'
        for name, code in WRITES.items()
    ]
    write("fare code/thread.js", codes[0].replace('"v2"', '"thread"'))
    codes.append('require("events").once(new (require("worker_threads").Worker)("./thread.js"), "exit")')
    with running(*flags) as server:
        for code in (*codes, 'console.log("finished")'):
            ride(server, code)
        wait_for_output(server, "Fares | finished")
        items = client_of(server).scan(TableName="sums")["Items"]
        assert {each["id"]["S"] for each in items} == {*WRITES, "thread"}, server.complaints()


def test_a_profile_of_the_user_has_made_up_keys(monkeypatch, tmp_path):
    monkeypatch.setenv("HOME", str(tmp_path))
    write(".aws/credentials", "[work]\naws_access_key_id = mine\naws_secret_access_key = mine\n")
    keys = 'new (require("aws-sdk/global").SharedIniFileCredentials)({ profile: "work" })'
    with running("--nodes", "1") as server:
        assert "key test" in call(server, f'console.log("key", {keys}.accessKeyId)')[1]


def test_other_services_follow_their_variables(monkeypatch):
    with serving_s3() as (url, s3):
        s3.create_bucket(Bucket="fares")
        for name in "S3", "EVENTBRIDGE":
            monkeypatch.setenv(f"AWS_ENDPOINT_URL_{name}", url)
        with running() as server:
            for service, operation in (
                ("s3", 'putObject({ Bucket: "fares", Key: "a b", Body: "x".repeat(2e6) })'),
                ("eventbridge", "listEventBuses()"),
            ):
                has_succeeded, lines = call(
                    server, f'new (require("aws-sdk/clients/{service}"))().{operation}.promise()'
                )
                assert has_succeeded, lines
        assert s3.head_object(Bucket="fares", Key="a b")["ContentLength"] == 2_000_000


def test_a_service_without_a_variable_fails_on_this_machine():
    with running() as server:
        assert not call(server, 'new (require("aws-sdk/clients/sns"))().listTopics().promise()')[0]
        assert "set AWS_ENDPOINT_URL_SNS to an emulator's URL" in server.complaints()
        unsigned = 'new (require("aws-sdk/clients/sns"))().makeUnauthenticatedRequest("listTopics").promise()'
        assert not call(server, unsigned)[0]
        _, lines = call(server, 'new (require("@aws-sdk/client-kinesis").Kinesis)({}).listStreams({})')
        assert "may not reach kinesis.us-east-1.amazonaws.com; give its client a local endpoint" in lines[0]
        fetching = '{ requestHandler: new (require("@aws-sdk/fetch-http-handler").FetchHttpHandler)() }'
        _, lines = call(
            server, f'new (require("@aws-sdk/client-dynamodb").DynamoDB)({fetching}).listTables({{}})'
        )
        assert "may not reach dynamodb.us-east-1.amazonaws.com" in lines[0]
        assert call(server, 'fetch(process.env.TRINAMO_URL, { method: "POST", body: "{}" })')[0]
        assert "looked up" not in server.complaints()
        _, lines = call(server, 'require("https").request("https://fares.invalid/", { headers: { a: "b" } })')
        assert lines[0] == "Error: looked up fares.invalid"
