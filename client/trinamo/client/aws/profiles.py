"""Profiles: the sections of `~/.aws/config` and `~/.aws/credentials`, read as botocore reads them."""

import configparser
import os
import re
from collections.abc import Mapping

import attrs

from trinamo.client.errors import NoCredentials
from trinamo.client.network.interception import interception


@attrs.frozen
class Profile:
    """The settings of a profile in each of the two files; None if the file has no section for it.

    `given` says that an argument has named it. Then it counts before the credentials of the environment.
    """

    name: str
    given: bool
    in_config: Mapping[str, str] | None = attrs.field(repr=False)
    in_credentials: Mapping[str, str] | None = attrs.field(repr=False)

    @property
    def exists(self) -> bool:
        return self.in_config is not None or self.in_credentials is not None

    @property
    def settings(self) -> dict[str, str]:
        """The settings of both files. The credentials file takes precedence."""
        return {**(self.in_config or {}), **(self.in_credentials or {})}

    def setting(self, name: str) -> str | None:
        """Return the variable `AWS_<NAME>`, or else the profile's setting `name`."""
        return os.environ.get(f"AWS_{name.upper()}") or self.settings.get(name) or None


def selected_profile(given: str | None = None) -> Profile:
    """Return the profile with this name, or that of the environment. Raises `NoCredentials`."""
    name = given or _named_by_environment() or "default"
    config = _sections("AWS_CONFIG_FILE", "config")
    credentials = _sections("AWS_SHARED_CREDENTIALS_FILE", "credentials")
    in_config, in_credentials = _section(config, "profile", name), credentials.get(name)
    if in_config is None and in_credentials is None:  # the two files' forms of a section are often mixed up
        in_config, in_credentials = config.get(name), credentials.get(f"profile {name}")
    return Profile(name, bool(given), in_config, in_credentials)


def profile_for_settings(given: str | None = None) -> Profile:
    """Like `selected_profile`, but an empty profile instead of an error: a caller with keys of its own needs none."""
    try:
        return selected_profile(given)
    except NoCredentials:
        return Profile("default", False, None, None)


def dynamodb_endpoint(profile: Profile) -> str | None:
    """Return the URL that a profile, or its `services` section, sets for DynamoDB."""
    if services := profile.settings.get("services"):
        section = _section(_sections("AWS_CONFIG_FILE", "config"), "services", services) or {}
        if found := re.search(r"^endpoint_url[ \t]*=[ \t]*(\S+)", section.get("dynamodb", ""), re.MULTILINE):
            return found[1]
    return profile.settings.get("endpoint_url") or None


def _section(config: Mapping[str, dict[str, str]], kind: str, name: str) -> dict[str, str] | None:
    """Return the last section such as `[profile work]`. The name may be in quotes."""
    for header, settings in reversed(list(config.items())):
        words = header.split(maxsplit=1)
        is_default = kind == "profile" and header == name == "default"
        if is_default or (len(words) == 2 and words[0] == kind and words[1].strip().strip("\"'") == name):
            return settings
    return None


def _named_by_environment() -> str | None:
    new, old = os.environ.get("AWS_PROFILE"), os.environ.get("AWS_DEFAULT_PROFILE")
    if new and old and new != old:  # botocore takes the second, other SDKs the first
        raise NoCredentials(f"AWS_PROFILE is {new}, but AWS_DEFAULT_PROFILE is {old}: unset one of them")
    return new or old


def _sections(variable: str, file: str) -> dict[str, dict[str, str]]:
    path = os.path.expanduser(os.path.expandvars(os.environ.get(variable) or f"~/.aws/{file}"))
    path = interception.file_for(path)
    if not os.path.exists(path):  # Lambda has no such files, and a parser is slow to create
        return {}
    parser = configparser.RawConfigParser(strict=False)
    try:
        parser.read(path, encoding="utf-8-sig")
    except configparser.Error as error:  # its further lines quote the file, which has secrets
        raise NoCredentials(f"{path}: {str(error).splitlines()[0]}") from None
    except UnicodeDecodeError as error:
        raise NoCredentials(f"{path}: {error}") from None
    return {section: dict(parser.items(section)) for section in parser.sections()}
