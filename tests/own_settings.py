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


def neutral_environment(*dropped_prefixes):
    """Return the environment without such settings, including those that our plugin has made in this process."""
    kept = {
        name: value
        for name, value in os.environ.items()
        if name in _OPTIONS_OF_THE_RUN or not name.startswith(_PREFIXES + dropped_prefixes)
    }
    return kept | _NEUTRAL


def clear_settings(patch):
    """Give this process the neutral environment, until a `pytest.MonkeyPatch` is undone."""
    for name in os.environ.keys() - neutral_environment().keys():
        patch.delenv(name)
    for name, value in _NEUTRAL.items():
        patch.setenv(name, value)
