"""Which credentials a command signs with."""

import os
from pathlib import Path

import click
import pytest

from cli.calls import error_of, output_of
from dynamodb.support.server import serving
from trinamo.cli.common.service import Service
from trinamo.client.aws.credentials import LOCAL_CREDENTIALS
from trinamo.model.requests.signing import Credentials

CREDENTIALS = """
[default]
aws_access_key_id = DEFAULT
aws_secret_access_key = one
[work]
aws_access_key_id = WORK
aws_secret_access_key = two%three
aws_session_token = token
[empty]
[half]
aws_access_key_id = HALF
"""
CONFIG = """
[default]
region = eu-west-1
[profile other]
aws_access_key_id = OTHER
aws_secret_access_key = four
[profile work]
aws_access_key_id = not this
"""


def find_credentials(profile: str | None, variables: dict[str, str]) -> Credentials | None:
    with pytest.MonkeyPatch.context() as patch:
        for name in [name for name in os.environ if name.startswith("AWS_")]:
            patch.delenv(name)
        for name, value in {"AWS_EC2_METADATA_DISABLED": "true", **variables}.items():
            patch.setenv(name, value)
        found = Service("http://127.0.0.1:9", None, profile).credentials
    return None if found is LOCAL_CREDENTIALS else found


@pytest.fixture
def home(tmp_path: Path) -> dict[str, str]:
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/credentials").write_text(CREDENTIALS)
    (tmp_path / ".aws/config").write_text(CONFIG)
    return {"HOME": str(tmp_path)}


@pytest.mark.parametrize(
    ("profile", "more", "expected"),
    [
        (None, {}, Credentials("DEFAULT", "one")),
        ("work", {}, Credentials("WORK", "two%three", "token")),
        (None, {"AWS_PROFILE": "other"}, Credentials("OTHER", "four")),
        (None, {"AWS_ACCESS_KEY_ID": "E", "AWS_SECRET_ACCESS_KEY": "s"}, Credentials("E", "s")),
        (
            "work",
            {"AWS_ACCESS_KEY_ID": "E", "AWS_SECRET_ACCESS_KEY": "s"},
            Credentials("WORK", "two%three", "token"),
        ),
        (
            None,
            {"AWS_ACCESS_KEY_ID": "E", "AWS_SECRET_ACCESS_KEY": "s", "AWS_SESSION_TOKEN": "t"},
            Credentials("E", "s", "t"),
        ),
        (None, {"AWS_SHARED_CREDENTIALS_FILE": "/nonexistent"}, None),
    ],
)
def test_credentials_are_found_where_aws_tools_find_them(
    home: dict[str, str], profile: str | None, more: dict[str, str], expected: Credentials | None
) -> None:
    assert find_credentials(profile, {**home, **more}) == expected


@pytest.mark.parametrize(
    ("profile", "more", "reason"),
    [
        ("empty", {}, "profile empty has no aws_access_key_id"),
        ("nobody", {}, "profile nobody has no aws_access_key_id"),
        (None, {"AWS_PROFILE": "nobody"}, "profile nobody has no aws_access_key_id"),
        ("half", {}, "profile half has an access key but no secret key"),
        (
            None,
            {"AWS_ACCESS_KEY_ID": "E"},
            "the environment has an access key but no secret key: AWS_SECRET_ACCESS_KEY is not set",
        ),
    ],
)
def test_incomplete_credentials_are_an_error(
    home: dict[str, str], profile: str | None, more: dict[str, str], reason: str
) -> None:
    with pytest.raises(click.ClickException) as refusal:
        find_credentials(profile, {**home, **more})
    assert refusal.value.message == reason


@pytest.mark.slow
def test_a_cluster_that_verifies_signatures_accepts_ours(
    tmp_path: Path, home: dict[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    users = tmp_path / "users"
    users.write_text(CREDENTIALS.replace("[empty]\n[half]\naws_access_key_id = HALF\n", ""))
    monkeypatch.setenv("HOME", home["HOME"])
    for name in [
        name for name in os.environ if name.startswith("AWS_") and name != "AWS_EC2_METADATA_DISABLED"
    ]:
        monkeypatch.delenv(name, raising=False)
    with serving("--auth", str(users)) as server:
        at = ("--endpoint", server.url)
        output_of("table", "create", "orders", "id", *at)
        assert output_of("table", "list", *at) == ['"orders"']
        assert output_of("table", "list", *at, "--profile", "work", "--region", "eu-west-1") == ['"orders"']
        assert "UnrecognizedClientException" in error_of(
            "table", "list", *at, "--profile", "other", "--region", "eu-west-1", status=1
        )
