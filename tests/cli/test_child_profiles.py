"""A command or a handler finds the names of the user's profiles, but only with local keys."""

import configparser
import os
import tempfile
from pathlib import Path

import pytest

from trinamo.gateway.http.sigv4 import Secret
from trinamo.server.launch.child_environment import environment_of

PROFILES = """a line that only some parsers accept
[work] # a comment
aws_access_key_id = MINE
aws_secret_access_key = MINE
aws_session_token = MINE
[program]
credential_process = MINE
[account]
aws_access_key_id=111122223333
[reader]
aws_access_key_id = reader
"""


@pytest.mark.parametrize(
    ("auth", "key_ids"),
    [
        (None, ["test", "test", "111122223333", "test"]),
        ({"admin": Secret("a"), "reader": Secret("r")}, ["admin", "admin", "admin", "reader"]),
    ],
)
def test_a_profile_keeps_only_a_key_that_means_something_to_the_cluster(tmp_path, auth, key_ids):
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/credentials").write_text(PROFILES)
    (tmp_path / ".aws/config").write_text(
        '[profile account]\n[sso-session mine]\n[profile "by sso"]\nsso_session = MINE\n[default]\n'
    )
    variables = environment_of({"HOME": str(tmp_path)}, "http://127.0.0.1:1", "us-east-1", auth)
    text = Path(variables["AWS_SHARED_CREDENTIALS_FILE"]).read_text()
    profiles = configparser.RawConfigParser()
    profiles.read_string(text)
    assert [
        profiles[each]["aws_access_key_id"] for each in ("work", "program", "account", "reader")
    ] == key_ids
    assert profiles.sections()[4:] == ["by sso", "default"]
    assert profiles["by sso"]["aws_access_key_id"] == key_ids[0]
    assert "MINE" not in text


def test_without_profiles_there_is_no_file(tmp_path):
    variables = environment_of({"HOME": str(tmp_path)}, "http://127.0.0.1:1", "us-east-1", None)
    assert variables["AWS_SHARED_CREDENTIALS_FILE"] == os.devnull


@pytest.mark.parametrize("file", ["credentials", "config"])
@pytest.mark.parametrize("is_writable", [True, False])
def test_sdk_v1_for_java_gets_a_file_without_the_users_keys(tmp_path, monkeypatch, file, is_writable):
    """Unless this variable names a file, that SDK reads ~/.aws/credentials, or else ~/.aws/config."""
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws" / file).write_text(f"{PROFILES}[{tmp_path.name}]\n")
    if not is_writable:
        monkeypatch.setattr(tempfile, "tempdir", str(tmp_path / "missing"))
    inherited = {"HOME": str(tmp_path), "AWS_CREDENTIAL_PROFILES_FILE": str(tmp_path / ".aws" / file)}
    variables = environment_of(inherited, "http://127.0.0.1:1", "us-east-1", None)
    text = Path(variables["AWS_CREDENTIAL_PROFILES_FILE"]).read_text()
    assert "MINE" not in text
    assert ("[work]" in text) == (file == "credentials" and is_writable)
