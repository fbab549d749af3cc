"""The client and commands act in the account that botocore would choose, or refuse. STS is a server on loopback."""

import json
import sys
import threading
import time

import anyio
import pytest
import time_machine

from cli.calls import error_of, output_of
from client.aws.substitute import CONTAINER_TOKEN, serving_aws
from client.aws.test_signing import in_iso, list_tables, use
from trinamo.client import NoCredentials
from trinamo.client.connection import endpoints

BASE = "[base]\naws_access_key_id = BASE\naws_secret_access_key = s\n"
ROLE = "role_arn = arn:aws:iam::444455556666:role/auditor\n"
ROLE_OF_BASE = f"{ROLE}source_profile = base\n"


@pytest.fixture
def aws(tmp_path, monkeypatch):
    """AWS, which would accept the keys of the wrong account too."""
    (tmp_path / ".aws").mkdir()
    (tmp_path / "token").write_text("a JWT")
    monkeypatch.setenv("HOME", str(tmp_path))
    with serving_aws() as serving:
        serving.secrets["BASE"] = ("s", None)
        serving.more["TableNames"] = []
        monkeypatch.setenv("AWS_ENDPOINT_URL", serving.url)
        yield serving


@pytest.fixture
def write(tmp_path):
    def write(config, credentials=BASE):
        (tmp_path / ".aws/config").write_text(config)
        (tmp_path / ".aws/credentials").write_text(credentials)

    return write


@pytest.fixture
def without_botocore(monkeypatch):
    for name in [name for name in sys.modules if name.partition(".")[0] == "botocore"]:
        monkeypatch.setitem(sys.modules, name, None)


def signers(aws):
    return [key for key, _, _ in aws.asked]


def in_seconds(seconds):
    return in_iso(time.time() + seconds)


def test_a_role_is_assumed_although_its_profile_has_keys(aws, write):
    aws.give("AUDITOR", "r", "t", in_seconds(3_600))
    write(f"[profile base]\n{ROLE_OF_BASE}")
    use("trio", list_tables, profile="base")
    output_of("table", "list", "--profile", "base")
    assert (signers(aws), aws.fetched) == (["AUDITOR"] * 2, ["AssumeRole"] * 2)


def test_a_web_identity_comes_before_keys_in_files(aws, write, tmp_path, monkeypatch):
    aws.give("POD", "r", "t", in_seconds(3_600))
    write("", BASE.replace("[base]", "[default]"))
    monkeypatch.setenv("AWS_WEB_IDENTITY_TOKEN_FILE", str(tmp_path / "token"))
    monkeypatch.setenv("AWS_ROLE_ARN", "arn:aws:iam::444455556666:role/ci")
    use("asyncio", list_tables)
    assert (signers(aws), aws.fetched) == (["POD"], ["AssumeRoleWithWebIdentity"])


def test_sso_gives_the_credentials_of_its_role(aws, write, tmp_path, monkeypatch):
    # botocore has looked for the home directory when it was imported.
    monkeypatch.setattr(
        "botocore.credentials.SSOProvider._SSO_TOKEN_CACHE_DIR", str(tmp_path / ".aws/sso/cache")
    )
    aws.give("PERSON", "r", "t", in_seconds(3_600))
    write(
        "[default]\nsso_start_url = https://sso.example/start\nsso_region = eu-west-1\n"
        "sso_account_id = 444455556666\nsso_role_name = Reader\n"
    )
    with pytest.raises(NoCredentials, match=r"sso_start_url, which failed: .*Token"):
        use("trio", list_tables)
    aws.log_in(tmp_path, "https://sso.example/start")
    use("trio", list_tables)
    assert signers(aws) == ["PERSON"]


def test_a_process_comes_before_keys_in_the_config_file(aws, write, tmp_path):
    aws.secrets["VAULT"] = ("v", None)
    (tmp_path / "keys").write_text(json.dumps({"Version": 1, "AccessKeyId": "VAULT", "SecretAccessKey": "v"}))
    write(BASE.replace("[base]", "[default]") + f"credential_process = cat {tmp_path / 'keys'}\n")
    use("trio", list_tables)
    assert signers(aws) == ["VAULT"]


def test_a_role_is_renewed_while_other_tasks_go_on(aws, write):
    aws.give("FIRST", "r", "t", in_seconds(850))
    aws.give("SECOND", "r", "u", in_seconds(9_000))
    write(f"[default]\n{ROLE_OF_BASE}")
    asked, answer = threading.Event(), threading.Event()

    async def scenario(db):
        await db.list_tables()
        clock.shift(600)  # botocore's clock too, since it may renew them only in the last five minutes
        aws.before_sts = lambda: (asked.set(), answer.wait(20))
        async with anyio.create_task_group() as tasks:
            tasks.start_soon(list_tables, db)
            await anyio.to_thread.run_sync(asked.wait, 20)
            await db.list_tables()  # STS has not answered yet
            answer.set()

    with time_machine.travel(time.time()) as clock:
        use("asyncio", scenario)
    assert signers(aws) == ["FIRST", "FIRST", "SECOND"]


def test_a_role_that_cannot_be_assumed_is_an_error(aws, write):
    write(f"[profile base]\n{ROLE_OF_BASE}")
    assert "AccessDenied" in error_of("table", "list", "--profile", "base", status=1)
    assert signers(aws) == []


@pytest.mark.parametrize(
    ("setting", "variables", "reason"),
    [
        (ROLE_OF_BASE, {}, "profile base has role_arn"),
        ("sso_session = s", {}, "profile base has sso_session"),
        ("", {"AWS_WEB_IDENTITY_TOKEN_FILE": "token"}, "AWS_WEB_IDENTITY_TOKEN_FILE is set"),
    ],
)
def test_without_botocore_what_is_not_plain_is_refused(
    aws, write, without_botocore, monkeypatch, setting, variables, reason
):
    write(f"[profile base]\n{setting}")
    for name, value in {"AWS_PROFILE": "base", **variables}.items():
        monkeypatch.setenv(name, value)
    with pytest.raises(NoCredentials, match=rf"{reason}, which needs botocore: pip install 'trinamo\[aws\]'"):
        use("trio", list_tables)
    assert "trinamo[aws]" in error_of("table", "list", "--aws", "eu-west-1", status=1)
    assert signers(aws) == []


def test_a_profile_without_keys_leaves_it_to_the_container(aws, write, without_botocore, monkeypatch):
    aws.give("TASK", "r", "t", in_seconds(3_600))
    write("[profile quiet]\noutput = json\n")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", aws.url + "/container/credentials")
    monkeypatch.setenv("AWS_CONTAINER_AUTHORIZATION_TOKEN", CONTAINER_TOKEN)
    use("trio", list_tables, profile="quiet")
    with pytest.raises(NoCredentials, match="profile quite has no"):
        use("trio", list_tables, profile="quite")
    assert signers(aws) == ["TASK"]


def test_both_variables_name_the_profile_and_must_agree(aws, write, without_botocore, monkeypatch):
    write("", BASE + "[default]\naws_access_key_id = OTHER\naws_secret_access_key = s\n")
    monkeypatch.setenv("AWS_DEFAULT_PROFILE", "base")
    use("trio", list_tables)
    output_of("table", "list")
    assert signers(aws) == ["BASE"] * 2
    monkeypatch.setenv("AWS_PROFILE", "default")
    with pytest.raises(NoCredentials, match="unset one of them"):
        use("trio", list_tables)


def test_a_stale_default_profile_does_not_keep_a_command_from_a_cluster(aws, write, monkeypatch):
    write("")
    aws.secrets["any"] = ("any", None)
    monkeypatch.setenv("AWS_DEFAULT_PROFILE", "left-over")
    output_of("table", "list")
    monkeypatch.setenv("AWS_PROFILE", "base")
    output_of("table", "list")
    assert signers(aws) == ["any", "BASE"]


def test_a_command_asks_sts_only_if_the_cluster_verifies_signatures(aws, write):
    aws.give("AUDITOR", "r", "t", in_seconds(3_600))
    write(f"[default]\n{ROLE_OF_BASE}")
    aws.secrets["any"] = ("any", None)
    output_of("table", "list")
    assert (signers(aws), aws.fetched) == (["any"], [])
    del aws.secrets["any"]
    output_of("table", "list")
    assert signers(aws) == ["any", "AUDITOR"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("region", "config", "expected"),
    [
        ("us-isob-east-1", "", ("dynamodb.us-isob-east-1.sc2s.sgov.gov", "streams.dynamodb.us-isob-east-1.sc2s.sgov.gov")),
        ("ca-central-1", "use_fips_endpoint = true", ("dynamodb-fips.ca-central-1.amazonaws.com", "streams.dynamodb-fips.ca-central-1.amazonaws.com")),
        ("eu-north-1", "use_dualstack_endpoint = true", ("dynamodb.eu-north-1.api.aws", "streams-dynamodb.eu-north-1.api.aws")),
    ],
)  # fmt: skip
def test_unusual_endpoints_are_botocores(aws, write, monkeypatch, region, config, expected):
    monkeypatch.delenv("AWS_ENDPOINT_URL")
    write(f"[default]\n{config}\n")
    tables, streams = expected
    assert endpoints(region) == (f"https://{tables}", f"https://{streams}", f"https://search-{tables}")


@pytest.mark.parametrize(
    "config", ["endpoint_url = URL", "services = s\n[services s]\ndynamodb =\n  endpoint_url = URL"]
)
def test_the_endpoint_of_a_profile_is_used(aws, write, monkeypatch, config):
    monkeypatch.delenv("AWS_ENDPOINT_URL")
    write(f"[profile base]\n{config.replace('URL', aws.url)}\n")
    use("trio", list_tables, profile="base")
    assert signers(aws) == ["BASE"]


def test_without_botocore_no_endpoint_is_guessed(without_botocore, monkeypatch):
    with pytest.raises(
        ValueError, match=r"eu-isoe-west-1 is not a Region of a standard AWS partition, which needs"
    ):
        endpoints("eu-isoe-west-1")
    monkeypatch.setenv("AWS_USE_FIPS_ENDPOINT", "True")
    assert "use_fips_endpoint is set, which needs" in error_of(
        "table", "list", "--aws", "us-west-2", status=1
    )


def test_a_command_asks_again_if_an_answer_is_damaged(aws, write):
    write("")
    aws.damaged_answers = 1
    aws.more["TableNames"] = ["ledger"]
    assert output_of("table", "list", "--profile", "base", "--region", "us-east-1") == ['"ledger"']
    assert signers(aws) == ["BASE"] * 2
