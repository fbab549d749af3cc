"""Hides the user's AWS profiles from a command or a handler.

SDK v2 for JavaScript reads `~/.aws/credentials` whatever the variables name, unless `AWS_SDK_LOAD_CONFIG` is set.
SDK v1 for Java reads it unless its own variable, `AWS_CREDENTIAL_PROFILES_FILE`, names another file.
Code for any SDK may name a profile of that file, or of `~/.aws/config`. So the child gets a file with the same names and local keys.
"""

import atexit
import os
import re
import shutil
import tempfile
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Final

from trinamo.server.init.tables import tell

_CREDENTIALS_FILES: Final = ("AWS_SHARED_CREDENTIALS_FILE", "AWS_CREDENTIAL_PROFILES_FILE")
_SECTION: Final = re.compile(r"^\s*\[([^\[\]\n]+)\]", re.MULTILINE)
_KEY_ID: Final = re.compile(r"^\s*aws_access_key_id[ \t]*=[ \t]*(\S+)", re.MULTILINE)


def profile_variables(
    inherited: Mapping[str, str], local_keys: Callable[[str], Mapping[str, str]]
) -> dict[str, str]:
    """Return the variables that name the profiles' files. `local_keys` returns the variables that replace a key ID."""
    variables = dict.fromkeys(("AWS_CONFIG_FILE", *_CREDENTIALS_FILES), os.devnull)
    lines = []
    for profile, key_id in _key_ids(inherited).items():
        lines.append(f"[{profile}]\n")
        lines.extend(f"{name.lower()} = {value}\n" for name, value in local_keys(key_id).items())
    if not lines:
        return variables
    variables["AWS_SDK_LOAD_CONFIG"] = "1"
    try:
        folder = _folder_with("".join(lines))
    except OSError as error:
        tell(
            [f"code that names an AWS profile will find none, because a file cannot be written: {error}"], ()
        )
        return variables
    return variables | {
        "AWS_CONFIG_FILE": str(folder / "config"),
        **dict.fromkeys(_CREDENTIALS_FILES, str(folder / "credentials")),
    }


def _key_ids(inherited: Mapping[str, str]) -> dict[str, str]:
    """Return each profile's key ID, or "". `configparser` would reject files that the SDK accepts."""
    home = inherited.get("HOME") or inherited.get("USERPROFILE") or os.path.expanduser("~")
    _, *parts = _SECTION.split(_text_of(Path(home, ".aws", "credentials")))
    key_ids = {}
    for profile, settings in zip(parts[::2], parts[1::2], strict=True):
        found = _KEY_ID.search(settings)
        key_ids[profile] = found[1] if found else ""
    for section in _SECTION.findall(_text_of(Path(home, ".aws", "config"))):
        if section == "default" or section.startswith("profile "):
            key_ids.setdefault(section.removeprefix("profile ").strip(" \"'"), "")
    return key_ids


def _text_of(path: Path) -> str:
    try:
        return path.read_text(encoding="utf-8-sig", errors="replace")
    except OSError:  # then the SDK cannot read it either
        return ""


@cache  # a handler's process may start many times
def _folder_with(credentials: str) -> Path:
    """Return a private folder with both files, which lasts as long as this process."""
    folder = Path(tempfile.mkdtemp(prefix="trinamo-profiles-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    (folder / "config").touch()  # SDK v2 must be able to open it, and `nul` on Windows is no ordinary path
    (folder / "credentials").write_text(credentials, encoding="utf-8")
    return folder
