"""One table of credential endpoints and settings, run against botocore and this client. Each endpoint is a mock on loopback."""

import asyncio
import http.server
import json
import threading
import time
from datetime import UTC, datetime
from types import SimpleNamespace

import attrs
import botocore.exceptions
import botocore.session
import pytest

from client.aws.substitute import Aws, allow_instance_metadata
from trinamo.client import ClientError, NoCredentials, SystemEnvironment, connect
from trinamo.client.aws.settings import warn_once

SILENT, CUT = "silent", "cut"


class Endpoint(http.server.BaseHTTPRequestHandler):
    """DynamoDB, and the endpoints of an instance and a container. Each step succeeds after the faults of the case."""

    def do_PUT(self):
        self.step("token", "the-token")

    def do_GET(self):
        server = self.server
        if server.case.needs_token and self.headers["x-aws-ec2-metadata-token"] != "the-token":
            self.respond(401, "")
        elif self.path.endswith("/security-credentials/"):
            self.step("role", "the-role")
        else:
            server.fetches += 1
            end = datetime.fromtimestamp(server.clock.wall() + server.case.lifetime_s, UTC)
            keys = {"AccessKeyId": "KEY", "SecretAccessKey": "s", "Token": "t"}
            self.step("keys", json.dumps({**keys, "Expiration": f"{end:%Y-%m-%dT%H:%M:%SZ}"}))

    def do_POST(self):
        server = self.server
        body = self.rfile.read(int(self.headers["content-length"]))
        headers = {name.lower(): value for name, value in self.headers.items()}
        fault = server.aws.judge(headers, body, server.url + self.path)
        signed_at = datetime.strptime(headers["x-amz-date"] + "+0000", "%Y%m%dT%H%M%SZ%z").timestamp()
        if server.clock.wall() - signed_at > 900:
            fault = "InvalidSignatureException"
        server.clock.ahead_s += server.case.response_s
        server.paths.append(self.path)
        if self.path == "/missing":
            self.respond(404, "")
        elif fault is None:
            self.step("call", "{}")
        else:
            self.respond(400, json.dumps({"__type": fault}))

    def step(self, name, text):
        fault = next(self.server.faults.get(name, iter(())), 200)
        if fault == SILENT:
            self.rfile.read(1)  # until the client gives up
        elif fault != CUT:
            self.respond(fault, text if fault == 200 else "")

    def respond(self, status, text):
        self.send_response(status)
        self.send_header("content-length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


class Clock(SystemEnvironment):
    ahead_s = 0.0

    async def sleep(self, seconds):
        pass

    def wall(self):
        return time.time() + self.ahead_s


@attrs.frozen
class Case:
    """`result` is the error, or the Region and the path of the last request."""

    result: str = "eu-west-1 /"
    faults: dict = attrs.Factory(dict)
    variables: dict = attrs.Factory(dict)
    profile: str = ""
    needs_token: bool = False
    lifetime_s: int = 3600
    response_s: int = 0
    calls: int = 1
    is_url: bool = False


NONE = "NoCredentials"
V2_ONLY = {"AWS_EC2_METADATA_V1_DISABLED": "true"}
CASES = {
    "IMDSv2": Case(needs_token=True),
    **{f"token {fault}": Case(faults={"token": [fault]}) for fault in (403, 404, 405, 503, CUT)},
    "token 400": Case(NONE, {"token": [400]}),
    "token 403, IMDSv2 required": Case(NONE, {"token": [403]}, needs_token=True),
    "IMDSv1 disabled": Case(NONE, {"token": [403]}, V2_ONLY),
    "IMDSv1 disabled in the profile": Case(NONE, {"token": [404]}, profile="ec2_metadata_v1_disabled = true"),
    "each request has its own attempts": Case(
        faults={"token": [503], "role": [503], "keys": [CUT]},
        variables={"AWS_METADATA_SERVICE_NUM_ATTEMPTS": "2"},
        needs_token=True,
    ),
    "no role": Case(NONE, {"role": [404]}),
    "outage": Case(faults={"keys": [200, 503, 503]}, lifetime_s=-3600, calls=3),
    **{
        f"path {path}": Case(f"eu-west-1 {path}", variables={"AWS_ENDPOINT_URL": "{url}" + path})
        for path in ("/db", "/db/v1/", "/a%20b:c")
    },
    "a path that does not exist": Case("404", variables={"AWS_ENDPOINT_URL": "{url}/missing"}),
    "more attempts": Case(faults={"call": [503] * 11}, variables={"AWS_MAX_ATTEMPTS": "12"}),
    "more attempts in the profile": Case("503", {"call": [503] * 12}, profile="max_attempts = 12"),
    "fewer attempts": Case("503", {"call": [503] * 2}, {"AWS_MAX_ATTEMPTS": "2"}),
    "URL and the Region of a profile": Case(is_url=True),
    "URL and the Region of a variable": Case(
        "eu-north-1 /", variables={"AWS_DEFAULT_REGION": "eu-north-1"}, is_url=True
    ),
}


@pytest.fixture
def play(monkeypatch, tmp_path, _environment):
    """Return a function that begins a case. The instance's endpoint is the mock before it is enabled."""
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Endpoint) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", server.url)
        allow_instance_metadata(monkeypatch)
        monkeypatch.setenv("AWS_ENDPOINT_URL", server.url)
        monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
        monkeypatch.setattr("botocore.endpoint.time", SimpleNamespace(sleep=lambda _: None))
        warn_once.cache_clear()

        def begin(case):
            config = f"[default]\nregion = eu-west-1\n{case.profile}"
            (tmp_path / "config").write_text(config, encoding="utf-8")
            for name, value in case.variables.items():
                monkeypatch.setenv(name, value.format(url=server.url))
            server.case, server.clock, server.paths, server.fetches = case, Clock(), [], 0
            server.aws = Aws(secrets={"KEY": ("s", "t")})
            server.faults = {step: iter(faults) for step, faults in case.faults.items()}
            return server

        threading.Thread(target=server.serve_forever, args=(0.005,), daemon=True).start()
        yield begin
        server.shutdown()


@pytest.fixture(scope="module")
def loader():
    return botocore.session.Session().get_component("data_loader")


def last_request(server):
    return f"{server.aws.asked[-1][1]} {server.paths[-1]}"


def with_botocore(server, loader):
    session = botocore.session.Session()
    session.register_component("data_loader", loader)
    try:
        client = session.create_client("dynamodb", endpoint_url=server.url if server.case.is_url else None)
        for _ in range(server.case.calls):
            client.list_tables()
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    except botocore.exceptions.NoCredentialsError, botocore.exceptions.MetadataRetrievalError:
        return NONE
    return last_request(server)


def call(server, *, together=False, **options):
    async def main():
        target = server.url if server.case.is_url else "aws://"
        async with (
            asyncio.timeout(20),
            connect(target, profile="default", environment=server.clock, **options) as db,
        ):
            if together:
                await asyncio.gather(*(db.list_tables() for _ in range(server.case.calls)))
                return
            for _ in range(server.case.calls):
                await db.list_tables()

    asyncio.run(main())


def with_client(server):
    try:
        call(server)
    except NoCredentials:
        return NONE
    except ClientError as error:
        return str(error.status)
    return last_request(server)


SLOW = [pytest.param(Case(faults={"token": [SILENT]}), id="Docker", marks=pytest.mark.slow)]


@pytest.mark.slow
@pytest.mark.parametrize("case", [*(pytest.param(case, id=name) for name, case in CASES.items()), *SLOW])
def test_the_client_reaches_aws_like_botocore(play, loader, caplog, monkeypatch, case):
    assert with_botocore(play(case), loader) == case.result
    if SILENT in case.faults.get("token", ()):
        monkeypatch.setattr("trinamo.client.aws.metadata.SOURCE_S_MAX", 0.5)
        assert with_client(play(case)) == case.result
        return
    assert [with_client(play(case)) for _ in range(2)] == [case.result] * 2
    assert not [record for record in caplog.records if record.name == "trinamo.client"]


def test_a_container_may_have_any_loopback_address(play, monkeypatch):
    server = play(Case(variables={"AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://127.0.0.2:1/keys"}))

    async def to_the_mock(host, port, tls=False):
        return await SystemEnvironment().connect("127.0.0.1", server.server_port)

    server.clock.connect = to_the_mock
    assert with_client(server) == "eu-west-1 /"


@pytest.mark.parametrize("variables", [{}, V2_ONLY])
@pytest.mark.slow
def test_a_token_that_never_arrives_names_the_hop_limit_after_the_configured_time(
    play, monkeypatch, variables
):
    monkeypatch.setattr("trinamo.client.aws.metadata.SOURCE_S_MAX", 0.01)
    variables = {**variables, "AWS_METADATA_SERVICE_TIMEOUT": "0.3"}
    with pytest.raises(NoCredentials, match=r"within 0\.3 s.*HttpPutResponseHopLimit"):
        call(play(Case(faults={"token": [SILENT]}, variables=variables, needs_token=True)))


def test_an_invalid_timeout_is_logged_and_ignored(play, caplog):
    call(play(Case(variables={"AWS_METADATA_SERVICE_TIMEOUT": "soon"})))
    assert caplog.text.count("must be a positive number") == 1


def test_an_invalid_number_of_attempts_is_rejected(play):
    with pytest.raises(ValueError, match=r"AWS_MAX_ATTEMPTS.*'few'.*retries="):
        call(play(Case(variables={"AWS_MAX_ATTEMPTS": "few"})))


def test_an_outage_is_survived_as_long_as_the_service_accepts_the_credentials(play):
    server = play(Case(faults={"keys": [200] + [503] * 9}, lifetime_s=-60, response_s=500, calls=6))
    call(server)
    assert len(server.paths) == 6


def test_a_queued_request_gets_its_credentials_and_its_signature_after_the_wait(play):
    server = play(Case(response_s=1000, calls=6))
    call(server, together=True, pool_size=1)
    assert (len(server.paths), server.fetches) == (6, 2)
