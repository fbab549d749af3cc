"""Replaces the developer's AWS credentials with made-up ones, for all services, in this process and its subprocesses.

Code may name a profile, and take its Region or endpoint from it. So AWS's two files are replaced by copies that have
the same profiles and settings, but made-up keys.
"""

import atexit
import functools
import os
import re
import shutil
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import Final

from trinamo.base.aws_variables import CREDENTIAL_SOURCES
from trinamo.testing.patches.processes import added_for_subprocesses
from trinamo.testing.routing import environment

_FILES: Final = {"AWS_CONFIG_FILE": "config", "AWS_SHARED_CREDENTIALS_FILE": "credentials"}
_OWN_KEY: Final = re.compile(r"[0-9]{12}|TRINAMO\w+")
"""An account's ID, or a key that a server has issued. AWS knows neither, and a server with `--auth` needs its secret."""
_CREDENTIAL: Final = re.compile(
    r"^[ \t]*(?:aws_(?:access_key_id|secret_access_key|session_token|security_token|account_id)"
    r"|credential_(?:process|source)|role_arn|source_profile|web_identity_token_file|login_session|sso_\w+)"
    r"[ \t]*[=:].*\n?",
    re.MULTILINE | re.IGNORECASE,
)
_BEFORE_SECTION: Final = re.compile(r"^(?=[ \t]*\[)", re.MULTILINE)
_PROFILE: Final = re.compile(r"[ \t]*\[(?!(?:services|sso-session)\s|plugins\])")
_UNKNOWN_KEY: Final = re.compile("InvalidAccessKeyId|InvalidClientTokenId|UnrecognizedClient|AuthFailure")

_copies: list[dict[str, str]] = []
"""For each open block of `_hidden`, the copy of each file that it hides."""


def made_up(account: str | None = None) -> AbstractContextManager[None]:
    """Return a context that hides all credentials. The key becomes the ID of the tests' `account` at a running server.

    Inside another such context, it keeps the keys that the project has set since, and only replaces missing ones.
    """
    if not are_hidden():
        return _hidden(account)
    has_keys = any(map(os.environ.get, ("AWS_ACCESS_KEY_ID", "AWS_PROFILE")))
    return environment.changed({} if has_keys else keys(account or environment.KEY))


@contextmanager
def _hidden(account: str | None) -> Iterator[None]:
    given = os.environ.get("AWS_ACCESS_KEY_ID", "")
    variables: dict[str, str | None] = {"AWS_EC2_METADATA_DISABLED": "true"}
    variables |= dict.fromkeys(CREDENTIAL_SOURCES)
    if not (_OWN_KEY.fullmatch(given) and account in (None, given)):
        variables |= keys(account or environment.KEY)
    originals = {name: os.environ.get(name) or _in_home(file) for name, file in _FILES.items()}
    files = _file_variables(originals, account or environment.KEY)
    copies = {os.path.expanduser(originals[name]): files[name] for name in _FILES if files}
    home = _home_of(os.environ)

    def for_subprocess(own: Mapping[str, str], _: str) -> Mapping[str, str]:
        """A subprocess with its own environment would find the files in the home directory."""
        lacks_files = _FILES.keys().isdisjoint(own) and _home_of(own) in (None, home)
        return files if lacks_files else {}

    _copies.append(copies)
    try:
        with environment.changed(variables | files), added_for_subprocesses(for_subprocess):
            yield
    finally:
        _copies.remove(copies)


def are_hidden() -> bool:
    return bool(_copies)


def keys(key: str) -> dict[str, str]:
    return {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": environment.KEY}


def in_place_of(path: str) -> str:
    """Return the file that an SDK is to read for one of AWS's files. A test may have cleared the variables that name it."""
    expanded = os.path.expanduser(path)
    return next((each[expanded] for each in _copies if expanded in each), path)


def explain_rejection(key: str, failure: str) -> str | None:
    """Return a note if a failure shows that a service has rejected the made-up `key`."""
    if not are_hidden() or os.environ.get("AWS_ACCESS_KEY_ID") != key or not _UNKNOWN_KEY.search(failure):
        return None
    return (
        "Tests get made-up keys for all services. To give them yours, set dynamodb_real_credentials = true."
    )


def _in_home(file: str) -> str:
    return os.path.join(os.path.expanduser("~"), ".aws", file)


def _home_of(variables: Mapping[str, str]) -> str | None:
    return variables.get("USERPROFILE" if os.name == "nt" else "HOME")


def _file_variables(originals: Mapping[str, str], key: str) -> dict[str, str]:
    """Return the variables that name the copies. Files without credentials need none."""
    texts = [environment.read_text(originals[name]) for name in _FILES]
    if not any(map(_CREDENTIAL.search, texts)):
        return {}
    folder = _folder_with(*(_with_key(text, key) for text in texts))
    return {
        **{name: str(folder / file) for name, file in _FILES.items()},
        # SDK v1 for Java and SDK v2 for JavaScript read the original without these.
        "AWS_CREDENTIAL_PROFILES_FILE": str(folder / "credentials"),
        "AWS_SDK_LOAD_CONFIG": "1",
    }


def _with_key(text: str, key: str) -> str:
    """Give each profile a key in place of its credentials. `configparser` would reject files that some SDKs accept."""
    lines = "".join(f"\n{name.lower()} = {value}" for name, value in keys(key).items())
    sections = _BEFORE_SECTION.split(_CREDENTIAL.sub("", text))
    return "".join(f"{each.rstrip()}{lines}\n" if _PROFILE.match(each) else each for each in sections)


@functools.cache  # each use of `mock_dynamodb` asks again
def _folder_with(*texts: str) -> Path:
    """Return a private folder with both files, which lasts as long as this process."""
    folder, process = Path(tempfile.mkdtemp(prefix="trinamo-profiles-")), os.getpid()

    @atexit.register
    def remove() -> None:
        if os.getpid() == process:  # and not a forked child
            shutil.rmtree(folder, ignore_errors=True)

    for file, text in zip(_FILES.values(), texts, strict=True):
        (folder / file).write_text(text, encoding="utf-8")
    return folder
