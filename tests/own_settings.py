"""Keeps the developer's Region, profile, keys and Trinamo settings away from the tests."""

import os

_PREFIXES = ("AWS_", "BOTO_", "MOTO_", "TF_", "TRINAMO_")
_OPTIONS_OF_THE_RUN = ("TRINAMO_REQUIRE_TOOLCHAINS", "TRINAMO_STORAGE_ENGINE")
_NEUTRAL = {
    "AWS_CONFIG_FILE": os.devnull,
    "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
    "AWS_EC2_METADATA_DISABLED": "true",
    "BOTO_CONFIG": os.devnull,
}


def _is_setting(name):
    return name.startswith(_PREFIXES) and name not in _OPTIONS_OF_THE_RUN


def neutral_environment(*dropped_prefixes):
    """Return an environment for a subprocess without such settings, including those that our plugin has made in this process.

    It lacks pytest's variables too. With them, our plugin would take it for an inherited one, and might add its endpoint.
    """
    kept = {
        name: value
        for name, value in os.environ.items()
        if not (_is_setting(name) or name.startswith(("PYTEST_", *dropped_prefixes)))
    }
    return kept | _NEUTRAL


def clear_settings(patch):
    """Give this process the neutral settings, until a `pytest.MonkeyPatch` is undone."""
    for name in filter(_is_setting, list(os.environ)):
        patch.delenv(name)
    for name, value in _NEUTRAL.items():
        patch.setenv(name, value)
