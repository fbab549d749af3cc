"""Claims about the file of access keys."""

from pathlib import Path

import pytest

from trinamo.cli.serve.auth_file import read_credentials
from trinamo.gateway.http.sigv4 import Secret


def write(directory: Path, text: str) -> Path:
    path = directory / "credentials"
    path.write_text(text, encoding="utf-8")
    return path


def test_every_profile_with_a_key_is_accepted(tmp_path: Path) -> None:
    path = write(
        tmp_path,
        """
# as `aws configure` writes it
[default]
aws_access_key_id = AKID
aws_secret_access_key = wJalr/K7+MD%ENG=

[session]
aws_access_key_id=ASIA
AWS_Secret_Access_Key=other
aws_session_token=to/k+en==
region = eu-west-1

[DEFAULT]
aws_access_key_id = 123456789012
aws_secret_access_key = third

[again]
aws_access_key_id = AKID
aws_secret_access_key = wJalr/K7+MD%ENG=

[role]
role_arn = arn:aws:iam::123456789012:role/reader
source_profile = default
aws_account_id = 123456789012
""",
    )
    assert read_credentials(path) == {
        "AKID": Secret("wJalr/K7+MD%ENG="),
        "ASIA": Secret("other", "to/k+en=="),
        "123456789012": Secret("third"),
    }


def test_the_repr_of_a_secret_hides_it() -> None:
    assert "hidden" not in repr(Secret("hidden", "hidden"))


KEY = "aws_access_key_id = AKID\naws_secret_access_key = hidden\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("", "no profile has aws_access_key_id and aws_secret_access_key"),
        ("[a]\nregion = eu-west-1\n", "no profile has aws_access_key_id and aws_secret_access_key"),
        (KEY, "line 1 comes before the first [profile]"),
        ("[a]\n" + KEY + "hidden\n", "line 4 is neither [profile] nor name = value"),
        ("[a]\naws_access_key_id = AKID\n", "profile a has no aws_secret_access_key"),
        ("[a]\naws_secret_access_key = hidden\n", "profile a has no aws_access_key_id"),
        ("[a]\naws_access_key_id =\naws_secret_access_key = hidden\n", "profile a has no aws_access_key_id"),
        ("[a]\n" + KEY + "[a]\n" + KEY, "line 4: profile a appears twice"),
        ("[a]\n" + KEY + KEY, "line 4: profile a has aws_access_key_id twice"),
        ("[a]\n" + KEY + "aws_account_id = 1234\n", "profile a: its aws_account_id must be twelve digits"),
        (
            "[a]\n" + KEY + "[b]\n" + KEY + "aws_account_id = 444455556666\n",
            "profile b has the same access key as another profile, but a different account",
        ),
        (
            "[a]\n" + KEY + "[b]\n" + KEY + "aws_session_token = hidden\n",
            "profile b has the same access key as another profile, but a different secret",
        ),
    ],
)
def test_the_error_of_an_invalid_file_is_one_line_without_secrets(
    tmp_path: Path, text: str, reason: str
) -> None:
    path = write(tmp_path, text)
    with pytest.raises(ValueError) as refusal:
        read_credentials(path)
    assert str(refusal.value) == f"{path}: {reason}"


def test_a_credentials_file_must_exist_and_be_text(tmp_path: Path) -> None:
    path = tmp_path / "credentials"
    with pytest.raises(ValueError) as refusal:
        read_credentials(path)
    assert str(refusal.value) == f"{path}: No such file or directory"
    path.write_bytes(b"\0\0\0\xff")
    with pytest.raises(ValueError) as refusal:
        read_credentials(path)
    assert str(refusal.value) == f"{path}: the byte 0xff in line 1 is not UTF-8: save the file as UTF-8"
