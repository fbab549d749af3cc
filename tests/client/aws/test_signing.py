"""`aws://`: requests have AWS's signature, and credentials are found as AWS's tools find them."""

from collections.abc import Awaitable, Callable, Iterator
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import anyio
import attrs
import pytest

from client.aws.substitute import CONTAINER_TOKEN, Aws, serving_aws
from trinamo.client import Client, Credentials, NoCredentials, connect
from trinamo.client.aws.destination import at_url
from trinamo.client.connection import endpoints
from trinamo.client.environment import SystemEnvironment
from trinamo.client.errors import DynamoError, OutcomeUnknown
from trinamo.client.retries import Policy

TABLES = "DynamoDB_20120810.ListTables"
ONCE = Policy(tries_max=1)


@pytest.fixture
def aws(monkeypatch: pytest.MonkeyPatch) -> Iterator[Aws]:
    with serving_aws() as serving:
        monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", serving.url)
        monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB_STREAMS", serving.url)
        monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
        yield serving


@pytest.fixture(params=["trio", "asyncio"])
def backend(request: pytest.FixtureRequest) -> str:
    return str(request.param)


@attrs.define(init=False)
class Later(SystemEnvironment):
    """The machine's environment, with a wall clock that is ahead."""

    later: float = 0.0

    def __init__(self) -> None:
        super().__init__()
        self.later = 0.0

    def wall(self) -> float:
        return super().wall() + self.later


def use(backend: str, scenario: Callable[[Client], Awaitable[Any]], **options: Any) -> Any:
    async def main() -> Any:
        with anyio.fail_after(20):
            async with connect("aws://eu-west-1", **options) as db:
                return await scenario(db)

    return anyio.run(main, backend=backend)


async def list_tables(db: Client) -> Any:
    return await db.list_tables(Limit=1)


def in_iso(wall: float) -> str:
    return datetime.fromtimestamp(wall, UTC).isoformat().replace("+00:00", "Z")


def test_requests_are_signed_with_the_keys_of_the_environment(
    aws: Aws, backend: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    aws.secrets["AKIA"] = ("the secret", None)
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "AKIA")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "the secret")
    assert use(backend, list_tables) == {"echo": {"Limit": 1}}
    assert aws.asked == [("AKIA", "eu-west-1", TABLES)]


def test_operations_of_streams_have_their_own_target(
    aws: Aws, backend: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    aws.secrets["AKIA"] = ("the secret", "a token")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "AKIA")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "the secret")
    monkeypatch.setenv("AWS_SESSION_TOKEN", "a token")
    use(backend, lambda db: db.list_streams())
    assert aws.asked == [("AKIA", "eu-west-1", "DynamoDBStreams_20120810.ListStreams")]


def test_searches_have_their_own_endpoint(monkeypatch: pytest.MonkeyPatch) -> None:
    for name in ("AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_DYNAMODB", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS"):
        monkeypatch.delenv(name, raising=False)
    assert endpoints("eu-west-1") == (
        "https://dynamodb.eu-west-1.amazonaws.com",
        "https://streams.dynamodb.eu-west-1.amazonaws.com",
        "https://search-dynamodb.eu-west-1.amazonaws.com",
    )
    monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", "http://localhost:1")
    assert endpoints("eu-west-1")[2] == "http://localhost:1"


@pytest.mark.parametrize(
    ("url", "has_three_hosts"),
    [
        ("https://dynamodb.eu-west-1.amazonaws.com", True),
        ("https://dynamodb.cn-north-1.amazonaws.com.cn/", True),
        ("https://streams.dynamodb.eu-west-1.amazonaws.com", False),
        ("https://vpce-1.dynamodb.eu-west-1.vpce.amazonaws.com", False),
        ("https://dynamodb.eu-west-1.amazonaws.com:8443", False),
        ("http://127.0.0.1:1", False),
    ],
)
def test_only_the_url_of_a_region_implies_its_other_endpoints(url: str, has_three_hosts: bool) -> None:
    destination = at_url(url, None, None, SystemEnvironment())  # it opens no connection
    host = destination.tables.host
    expected = (f"streams.{host}", f"search-{host}") if has_three_hosts else (host, host)
    assert (destination.streams.host, destination.searches.host) == expected


def test_a_wrong_secret_is_an_error(aws: Aws, backend: str) -> None:
    aws.secrets["AKIA"] = ("the secret", None)
    with pytest.raises(DynamoError) as refused:
        use(backend, list_tables, credentials=Credentials("AKIA", "another"))
    assert refused.value.code == "InvalidSignatureException"


@pytest.mark.parametrize("profile", ["default", "work"])
def test_the_keys_of_a_profile_can_be_in_either_file(
    aws: Aws, profile: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / "config").write_text("[profile work]\naws_access_key_id = W\naws_secret_access_key = ws\n")
    (tmp_path / "credentials").write_text(
        "[default]\naws_access_key_id=D\naws_secret_access_key=ds\naws_session_token=t\n"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(tmp_path / "credentials"))
    monkeypatch.setenv("AWS_PROFILE", profile)
    aws.secrets |= {"W": ("ws", None), "D": ("ds", "t")}
    use("trio", list_tables)
    assert aws.asked[0][0] == {"default": "D", "work": "W"}[profile]


def test_the_files_are_in_the_home_directory(
    aws: Aws, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws" / "credentials").write_text(
        "[default]\naws_access_key_id=D\naws_secret_access_key=ds\n"
    )
    monkeypatch.setenv("HOME", str(tmp_path))
    aws.secrets["D"] = ("ds", None)
    use("trio", list_tables)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variables", "config", "reason"),
    [
        ({"AWS_ACCESS_KEY_ID": "A"}, "", "AWS_SECRET_ACCESS_KEY is not"),
        ({}, "[default]\naws_access_key_id=A\n", "profile default has an access key but no secret"),
        ({"AWS_PROFILE": "x"}, "", "profile x has no aws_access_key_id"),
        (
            {"AWS_PROFILE": "x"},
            "[profile x]\nrole_arn=arn:aws:iam::1:role/r\n",
            "profile x has role_arn, which failed: .*source_profile",
        ),
        ({}, "[default]\nsso_session=s\n", "profile default has sso_session, which (failed|gave no)"),
        ({}, "", "no AWS credentials in the environment, a profile or a container"),
        ({}, "nonsense", "config: File contains no section headers"),
        (
            {"AWS_CONTAINER_CREDENTIALS_FULL_URI": "http://10.0.0.1/x"},
            "",
            "AWS_CONTAINER_CREDENTIALS_FULL_URI has the host 10.0.0.1 without TLS",
        ),
    ],
)
def test_missing_credentials_are_an_error_with_the_reason(
    aws: Aws,
    variables: dict[str, str],
    config: str,
    reason: str,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    (tmp_path / "config").write_text(config)
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    for name, value in variables.items():
        monkeypatch.setenv(name, value)
    with pytest.raises(NoCredentials, match=reason):
        use("trio", list_tables)


def test_credentials_of_a_container(
    aws: Aws, backend: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    aws.give("ASIA", "s", "t", in_iso(SystemEnvironment().wall() + 3_600))
    (tmp_path / "token").write_text(CONTAINER_TOKEN + "\n")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", aws.url + "/container/credentials")
    monkeypatch.setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE", str(tmp_path / "token"))
    use(backend, list_tables)
    assert (aws.asked[0][0], aws.fetched) == ("ASIA", ["/container/credentials"])


@pytest.mark.slow
def test_an_error_of_the_containers_endpoint_is_reported(aws: Aws, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", aws.url + "/container/credentials")
    monkeypatch.setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN", "wrong")
    with pytest.raises(NoCredentials, match="returned no credentials: status 401"):
        use("trio", list_tables)


@pytest.fixture
def instance(aws: Aws, monkeypatch: pytest.MonkeyPatch) -> Aws:
    monkeypatch.delenv("AWS_EC2_METADATA_DISABLED")
    monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", aws.url)
    return aws


@pytest.mark.slow
def test_credentials_of_an_instance_are_renewed_before_they_expire(instance: Aws, backend: str) -> None:
    later = Later()
    instance.give("FIRST", "s", "t", in_iso(later.wall() + 3_600))
    instance.give("SECOND", "s", "u", in_iso(later.wall() + 7_200))

    async def scenario(db: Client) -> None:
        for later.later in (0.0, 3_200.0, 3_400.0, 3_700.0):  # 3,300 is five minutes before
            await db.list_tables()

    use(backend, scenario, environment=later)
    assert [key for key, _, _ in instance.asked] == ["FIRST", "FIRST", "SECOND", "SECOND"]
    assert len(instance.fetched) == 4  # two fetches each time: the role and its credentials


@pytest.mark.slow
def test_waiting_tasks_share_one_fetch_of_credentials(instance: Aws, backend: str) -> None:
    instance.give("ONLY", "s", "t", in_iso(SystemEnvironment().wall() + 3_600))

    async def scenario(db: Client) -> None:
        async with anyio.create_task_group() as tasks:
            for _ in range(8):
                tasks.start_soon(list_tables, db)

    use(backend, scenario)
    assert (len(instance.asked), len(instance.fetched)) == (8, 2)


@pytest.mark.slow
def test_old_credentials_are_used_while_their_source_fails(instance: Aws, backend: str) -> None:
    later = Later()
    instance.give("FIRST", "s", "t", in_iso(later.wall() + 3_600))
    instance.given.append({"fails": True})

    async def scenario(db: Client) -> None:
        for later.later in (0.0, 3_400.0, 3_410.0):
            await db.list_tables()
        later.later = 3_601.0
        await db.list_tables()

    use(backend, scenario, environment=later)
    assert [key for key, _, _ in instance.asked] == ["FIRST"] * 4
    assert len(instance.fetched) == 6  # no new attempt within 10 s of the failure


def test_an_answer_with_a_wrong_checksum_is_lost(aws: Aws, backend: str) -> None:
    aws.secrets["AKIA"] = ("the secret", None)
    aws.damage = True
    with pytest.raises(OutcomeUnknown, match="corrupt"):
        use(
            backend,
            lambda db: db.update_item(TableName="t", Key={}),
            credentials=Credentials("AKIA", "the secret"),
            retries=ONCE,
        )
