"""The environment of a command or a handler: its SDKs reach the cluster, and find no credentials for AWS."""

import os
from collections.abc import Mapping
from functools import partial
from typing import Final
from urllib.parse import urlsplit

from trinamo.base.aws_variables import CREDENTIAL_SOURCES, TEST_KEYS_VARIABLE
from trinamo.gateway.http.keyring import Keyring, account_in, initial_account
from trinamo.gateway.http.sigv4 import Credentials
from trinamo.server.launch.child_profiles import profile_variables

KEY: Final = "test"
REGIONS: Final = ("AWS_REGION", "AWS_DEFAULT_REGION")

_ENDPOINTS: Final = ("AWS_ENDPOINT_URL_DYNAMODB", "AWS_ENDPOINT_URL_DYNAMODB_STREAMS")
_REMOVED: Final = frozenset(
    {
        "AWS_PROFILE",
        "AWS_DEFAULT_PROFILE",
        *CREDENTIAL_SOURCES,
        # With these, SDKs ignore or reject a custom endpoint.
        "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS",
        "AWS_USE_FIPS_ENDPOINT",
        "AWS_USE_DUALSTACK_ENDPOINT",
        # Those of an enclosing `trinamo run`.
        "TRINAMO_ALLOW_EFFECTS",
        "TRINAMO_CALLERS",
        "TRINAMO_GUARD_EFFECTS",
        "TRINAMO_KEYS_NOTE",
        "TRINAMO_REPEAT_CALLS",
        "TRINAMO_SCRATCH_FILES",
        "TRINAMO_SKIPPED_TESTS",
        "TRINAMO_TESTS",
        TEST_KEYS_VARIABLE,
        "TRINAMO_TCP_URL",
        "TRINAMO_WATCH_EFFECTS",
    }
)
_AWS_DOMAINS: Final = (".amazonaws.com", ".amazonaws.com.cn", ".amazonaws.eu", ".api.aws", ".on.aws")


def environment_of(
    inherited: Mapping[str, str],
    url: str,
    region: str,
    auth: Credentials | None,
    own_key: str = "",
    *,
    test_keys: Mapping[str, str] | None = None,
) -> dict[str, str]:
    """Return the whole environment for a command that is to use the cluster at `url`.

    `own_key` is a key of `auth` that replaces the default one. Without `auth`, `test_keys` are the variables that do so.
    """
    keys_for = partial(_keys, auth, own_key=own_key, test_keys=test_keys)
    variables = {name: value for name, value in inherited.items() if name not in _REMOVED}
    variables |= dict.fromkeys(_ENDPOINTS, url)
    # The user may have an emulator for other services. Without one, their requests fail at the cluster.
    if not inherited.get("AWS_ENDPOINT_URL") or _is_at_aws(inherited["AWS_ENDPOINT_URL"]):
        variables["AWS_ENDPOINT_URL"] = url
    return variables | {
        "TRINAMO_URL": url,
        "TRINAMO_ROOT": os.getcwd(),  # findings have paths relative to it
        **dict.fromkeys(REGIONS, region),
        **keys_for(""),
        **profile_variables(inherited, keys_for),
        "AWS_EC2_METADATA_DISABLED": "true",
        **_without_proxy(inherited, urlsplit(url).hostname or ""),
    }


def _is_at_aws(url: str) -> bool:
    return url.lower().partition("://")[2].partition("/")[0].partition(":")[0].endswith(_AWS_DOMAINS)


def default_key(auth: Credentials) -> str:
    """Return the first key of the account that has the tables of `--init`."""
    keyring, account = Keyring(), initial_account(auth)
    keyring.add(auth)
    return min(auth, key=lambda each: keyring.accounts[each] != account)


def _keys(
    auth: Credentials | None, wanted: str, *, own_key: str, test_keys: Mapping[str, str] | None
) -> Mapping[str, str]:
    """Return keys for the cluster. Their ID is `wanted` only if that names an account, or a key of `--auth`."""
    if auth is None:
        is_account = account_in(wanted) == wanted
        if test_keys and not is_account:
            return test_keys
        return {"AWS_ACCESS_KEY_ID": wanted if is_account else KEY, "AWS_SECRET_ACCESS_KEY": KEY}
    key, default = wanted, default_key(auth)
    if wanted == default or wanted not in auth:
        key = own_key or default
    secret = auth[key]
    token = {"AWS_SESSION_TOKEN": secret.session_token} if secret.session_token else {}
    return {"AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret.key, **token}


def _without_proxy(inherited: Mapping[str, str], host: str) -> dict[str, str]:
    """Most SDKs would send even requests for loopback to a proxy."""
    if not any(name.lower() in ("http_proxy", "all_proxy") for name in inherited):
        return {}
    hosts = inherited.get("no_proxy") or inherited.get("NO_PROXY")
    return dict.fromkeys(
        ("NO_PROXY", "no_proxy"), hosts if hosts == "*" else f"{hosts},{host}" if hosts else host
    )
