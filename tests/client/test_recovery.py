"""One table of AWS's failures, run against botocore and this client. Each difference has a reason."""

import asyncio
import http.server
import json
import threading
from types import SimpleNamespace

import attrs
import botocore.config
import botocore.exceptions
import botocore.session
import botocore.utils
import pytest

from client.aws.substitute import allow_instance_metadata
from trinamo.client import Add, Attr, ClientError, Policy, Set, SystemEnvironment, connect

ATTEMPTS = 3
KEY = {"id": {"S": "7"}}
ITEM = {**KEY, "seats": {"N": "2"}, "kind": {"S": "room"}}


def failure(code, status=400, **members):
    return status, {"__type": f"com.amazonaws.dynamodb.v20120810#{code}", "message": "no", **members}, {}


FAILED = failure("InternalServerError", 500)
EXPIRED = failure("ExpiredTokenException")
THROTTLED = failure("ThrottlingException")
REJECTED = failure("ConditionalCheckFailedException")
BUSY = 429, {}, {}
CUT = None  # the connection closes without a response


class Endpoint(http.server.BaseHTTPRequestHandler):
    """DynamoDB, and the credential endpoints of a container and an instance. Each succeeds after its script."""

    def do_POST(self):
        script = self.server.script
        self.rfile.read(int(self.headers["content-length"]))
        script.keys.append(self.headers["authorization"].split("=")[1].split("/")[0])
        is_expired = script.keys[-1] in script.expired
        self.respond(next(script.responses, EXPIRED if is_expired else (200, {"Attributes": ITEM}, {})))

    def do_PUT(self):
        self.respond((200, "token", {}))

    def do_GET(self):
        if self.path.endswith("/security-credentials/"):
            self.respond((200, "role", {}))
            return
        script = self.server.script
        script.fetches += 1
        keys = {"AccessKeyId": f"KEY{script.fetches}", "SecretAccessKey": "s", "Token": "t"}
        self.respond(next(script.credentials, (200, {**keys, "Expiration": "2999-01-01T00:00:00Z"}, {})))

    def respond(self, response):
        if response is CUT:
            return
        status, content, headers = response
        body = (content if isinstance(content, str) else json.dumps(content)).encode()
        self.send_response(status)
        self.send_header("x-amzn-RequestId", f"REQUEST{len(self.server.script.keys)}")
        for name, value in {**headers, "content-length": len(body)}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Service(http.server.HTTPServer):
    def play(self, responses=(), credentials=(), expired=()):
        self.script = SimpleNamespace(
            responses=iter(responses), credentials=iter(credentials), expired=expired, keys=[], fetches=0
        )
        return self.script


@pytest.fixture
def service(monkeypatch, _environment):
    with Service(("127.0.0.1", 0), Endpoint) as server:
        for name in "ENDPOINT_URL", "CONTAINER_CREDENTIALS_FULL_URI", "EC2_METADATA_SERVICE_ENDPOINT":
            monkeypatch.setenv(f"AWS_{name}", f"http://127.0.0.1:{server.server_port}")
        monkeypatch.setattr("botocore.endpoint.time", SimpleNamespace(sleep=lambda _: None))
        monkeypatch.setattr("botocore.utils.ContainerMetadataFetcher.SLEEP_TIME", 0)
        threading.Thread(target=server.serve_forever, args=(0.005,), daemon=True).start()
        yield server
        server.shutdown()


class NoPauses(SystemEnvironment):
    async def sleep(self, seconds):
        pass

    def wall(self):
        return 1_800_000_000.0


@attrs.frozen
class Room:
    id: str
    seats: int
    version: int = 0


def rooms(table, **options):
    return table.entity(Room, key={"id": "{id}"}, tag={"kind": "room"}, **options)


# botocore decides by the response alone, so its requests need only have the same operation.
CALLS = {
    "get": ("get_item", lambda table: table.get({"id": "7"})),
    "set": ("update_item", lambda table: rooms(table).update({"id": "7"}, Set("seats", 2))),
    "add": ("update_item", lambda table: rooms(table).update({"id": "7"}, Add("seats", 2))),
    "set if": (
        "update_item",
        lambda table: rooms(table).update({"id": "7"}, Set("seats", 2), condition=Attr("seats") == 1),
    ),
    "versioned": (
        "update_item",
        lambda table: rooms(table, version="version").update(Room("7", 1, 4), Set("seats", 2)),
    ),
    "put": ("put_item", lambda table: rooms(table).put(Room("7", 2))),
    "create": ("put_item", lambda table: rooms(table).create(Room("7", 2))),
    "delete": ("delete_item", lambda table: rooms(table).delete(id="7")),
}


@attrs.frozen
class Case:
    """A result is an outcome and the number of requests to DynamoDB. `differs` is botocore's result and the reason."""

    responses: list
    result: tuple
    differs: tuple | None = None
    call: str = "get"
    credentials: tuple = ()
    instance_attempts: int | None = None


RETRIED = "ok", 2
UNKNOWN = "OutcomeUnknown", 1
APPLIED_TWICE = RETRIED, "A second attempt could add twice."
OWN_CONFLICT = RETRIED, "The first attempt could make the condition of the second one fail."
TEMPORARY = (
    "ThrottlingException ProvisionedThroughputExceededException RequestLimitExceeded Throttling"
    " ThrottledException RequestThrottledException TooManyRequestsException LimitExceededException"
    " TransactionInProgressException RequestTimeout RequestTimeoutException"
)
FINAL = (
    "ValidationException ResourceNotFoundException AccessDeniedException UnrecognizedClientException"
    " InvalidSignatureException ItemCollectionSizeLimitExceededException"
)
RETRIES_429 = tuple(map(int, botocore.__version__.split(".")[:2])) >= (1, 44)
# botocore 1.45.11 retries after an expired token, and first renews its credentials. 1.44.23 does neither.
RETRIES_EXPIRED = hasattr(botocore.utils, "INVALID_CREDENTIAL_ERROR_CODES")
CASES = {
    **{code: Case([failure(code)], RETRIED) for code in TEMPORARY.split()},
    **{code: Case([failure(code)], (code, 1)) for code in FINAL.split()},
    **{f"status {status}": Case([(status, "<html>", {})], RETRIED) for status in (500, 502, 503, 504)},
    **{f"500 for {call}": Case([FAILED], RETRIED, call=call) for call in ("set", "put", "delete")},
    **{
        f"500 for {call}": Case([FAILED], UNKNOWN, OWN_CONFLICT, call)
        for call in ("set if", "versioned", "create")
    },
    "500 for add": Case([FAILED], UNKNOWN, APPLIED_TWICE, "add"),
    "cut get": Case([CUT], RETRIED),
    "cut set": Case([CUT], RETRIED, call="set"),
    "cut add": Case([CUT], UNKNOWN, APPLIED_TWICE, "add"),
    "throttled add": Case([THROTTLED], RETRIED, call="add"),
    "always throttled": Case([THROTTLED] * 9, ("ThrottlingException", ATTEMPTS)),
    "always 500": Case([FAILED] * 9, ("InternalServerError", ATTEMPTS)),
    "500, then rejected": Case(
        [FAILED, REJECTED],
        ("OutcomeUnknown", 2),
        (("ConditionalCheckFailedException", 2), "The first attempt may have succeeded."),
        "set",
    ),
    "wrong checksum": Case([(200, {}, {"x-amz-crc32": "1"})], RETRIED),
    "broken JSON": Case([(200, '{"Item', {})], RETRIED, (("ok", 1), "botocore reports a missing item.")),
    "status 429": Case(
        [BUSY], RETRIED, None if RETRIES_429 else (("429", 1), "It had no effect. Newer versions retry too.")
    ),
    "conflict": Case(
        [failure("TransactionConflictException")],
        RETRIED,
        (("TransactionConflictException", 1), "It had no effect, and transactions end soon."),
        "add",
    ),
    "quota": Case(
        [failure("LimitExceededException", message="Subscriber limit exceeded: too many indexes")],
        ("LimitExceededException", 1),
        (RETRIED, "A quota does not pass within seconds."),
    ),
    "expired token": Case(
        [EXPIRED],
        RETRIED,
        None if RETRIES_EXPIRED else (("ExpiredTokenException", 1), "botocore renews only by its own clock."),
        "add",
    ),
    "always expired": Case(
        [EXPIRED] * 9,
        ("ExpiredTokenException", 2),
        (("ExpiredTokenException", ATTEMPTS if RETRIES_EXPIRED else 1), "New credentials get one attempt."),
    ),
    "expired, no renewal": Case(
        [EXPIRED],
        ("ExpiredTokenException", 1),
        (RETRIED, "DynamoDB would reject the same token again.") if RETRIES_EXPIRED else None,
        credentials=(
            (
                200,
                {
                    "AccessKeyId": "K",
                    "SecretAccessKey": "s",
                    "Token": "t",
                    "Expiration": "2999-01-01T00:00:00Z",
                },
                {},
            ),
            *[BUSY] * 3,
        ),
    ),
    "busy container": Case([], ("ok", 1), credentials=(BUSY, FAILED)),
    "broken container": Case([], ("ok", 1), credentials=(CUT, (200, "{", {}))),
    "failed container": Case([], ("NoCredentials", 0), credentials=(BUSY,) * 3),
    "busy instance": Case([], ("NoCredentials", 0), credentials=(BUSY,), instance_attempts=1),
    "busy instance, two attempts": Case([], ("ok", 1), credentials=(BUSY,), instance_attempts=2),
}


def error_from(call):
    async def main():
        async with connect("aws://eu-west-1", environment=NoPauses(), retries=Policy(ATTEMPTS)) as db:
            await call(db.table("rooms"))

    try:
        asyncio.run(main())
    except ClientError as error:
        return error
    return None


@pytest.fixture(scope="module")
def loader():
    return botocore.session.Session().get_component("data_loader")


def botocore_outcome(operation, loader):
    session = botocore.session.Session()
    session.register_component("data_loader", loader)
    config = botocore.config.Config(retries={"mode": "standard", "total_max_attempts": ATTEMPTS})
    try:
        client = session.create_client("dynamodb", "eu-west-1", config=config)
        getattr(client, operation)(TableName="rooms", **{"Item" if operation == "put_item" else "Key": KEY})
    except botocore.exceptions.ClientError as error:
        return error.response["Error"]["Code"]
    except botocore.exceptions.NoCredentialsError, botocore.exceptions.CredentialRetrievalError:
        return "NoCredentials"
    return "ok"


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES.values(), ids=CASES)
def test_the_client_recovers_like_botocore_or_has_a_reason(service, loader, monkeypatch, case):
    if case.instance_attempts:  # the instance's endpoint is `service`
        monkeypatch.delenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
        allow_instance_metadata(monkeypatch)
        monkeypatch.setenv("AWS_METADATA_SERVICE_NUM_ATTEMPTS", str(case.instance_attempts))
    operation, call = CALLS[case.call]
    script = service.play(case.responses, case.credentials)
    expected, reason = case.differs or (case.result, "no difference is known")
    assert (botocore_outcome(operation, loader), len(script.keys)) == expected, reason

    script = service.play(case.responses, case.credentials)
    error = error_from(call)
    outcome = "ok" if error is None else getattr(error, "code", type(error).__name__)
    assert (outcome, len(script.keys)) == case.result


@pytest.mark.parametrize(
    ("call", "responses", "request_id"),
    [
        (CALLS["get"][1], [THROTTLED] * 3, "REQUEST3"),
        (CALLS["set"][1], [FAILED, REJECTED], "REQUEST1"),
        (CALLS["versioned"][1], [REJECTED], "REQUEST1"),
        (CALLS["add"][1], [CUT], None),
        (lambda table: table.batch_put([{"id": "7"}]), [THROTTLED] * 3, "REQUEST3"),
    ],
)
def test_an_error_has_the_request_id_outside_its_text(service, call, responses, request_id):
    service.play(responses)
    error = error_from(call)
    assert error.request_id == request_id
    assert "REQUEST" not in str(error)


def test_concurrent_calls_share_one_renewal(service):
    script = service.play(expired={"KEY1"})
    assert error_from(lambda table: asyncio.gather(*(table.get({"id": "7"}) for _ in range(4)))) is None
    assert (script.fetches, script.keys.count("KEY2")) == (2, 4)


@pytest.mark.slow
@pytest.mark.parametrize("source", ["keys", "process"])
@pytest.mark.parametrize("is_removed", [False, True])
def test_expired_keys_are_replaced_only_from_the_same_source(
    service, monkeypatch, tmp_path, source, is_removed
):
    path = tmp_path / "credentials"
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(path))

    def profile(key):
        if source == "keys":
            return f"[default]\naws_access_key_id={key}\naws_secret_access_key=s"
        output = json.dumps({"Version": 1, "AccessKeyId": key, "SecretAccessKey": "s"})
        return f"[default]\ncredential_process=echo '{output}'"

    async def calls(table):
        await table.get({"id": "7"})
        path.write_text("" if is_removed else profile("NEW"))
        script.expired = {"OLD"}
        await table.get({"id": "7"})

    path.write_text(profile("OLD"))
    script = service.play()
    error = error_from(calls)
    assert script.keys == (["OLD", "OLD"] if is_removed else ["OLD", "OLD", "NEW"])
    assert (error is not None) == is_removed


def test_a_repeated_key_is_the_error_without_a_further_request(service):
    repeated = failure("ValidationException", message="Provided list of item keys contains duplicates")
    script = service.play([repeated])
    error = error_from(lambda table: table.batch_put({"id": "7", "n": n} for n in range(2)))
    assert (error.code, len(script.keys)) == ("ValidationException", 1)
    assert "dict by key" in str(error.__notes__[-1])
