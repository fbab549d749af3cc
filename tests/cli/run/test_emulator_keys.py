"""`trinamo run` gives its command test keys, and names `--test-keys` if a failed command may have needed others."""

import json
import sys

import pytest

from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

EMULATOR = {"AWS_ENDPOINT_URL": "http://127.0.0.1:9"}  # nothing is sent there
OWN_KEY = {"AWS_ACCESS_KEY_ID": "sesame"}


def run(folder, *flags, status=1, **variables):
    code = f"import os; print('key:', os.environ['AWS_ACCESS_KEY_ID']); exit({status})"
    return python_run(
        folder, "-m", "trinamo.cli.main", "run", *flags, "--", sys.executable, "-c", code, **variables
    )


@pytest.mark.parametrize(
    ("variables", "env_file", "status", "has_note"),
    [
        (EMULATOR | OWN_KEY, "", 1, True),
        (EMULATOR | OWN_KEY, "", 0, False),
        (EMULATOR | {"AWS_ACCESS_KEY_ID": "test"}, "", 1, False),
        (OWN_KEY, "", 1, False),
        ({}, "AWS_ACCESS_KEY_ID=sesame", 1, True),
    ],
)
def test_a_failure_gets_a_note_if_the_projects_key_was_displaced(
    tmp_path, variables, env_file, status, has_note
):
    write(tmp_path, {".env": env_file})
    output = run(tmp_path, status=status, **variables)
    assert ("key: test" in output, "sesame" in output) == (True, False), output
    assert ("--test-keys KEY:SECRET" in output) == has_note, output


def test_package_json_chooses_the_keys_and_the_flag_overrides_it(tmp_path):
    write(tmp_path, {"package.json": json.dumps({"trinamo": {"testKeys": "minio:a"}})})
    for flags, key in ([], "minio"), (["--test-keys", "other:b"], "other"):
        output = run(tmp_path, *flags, **EMULATOR, **OWN_KEY)
        assert (f"key: {key}" in output, "KEY:SECRET" in output) == (True, False), output


@pytest.mark.parametrize(
    ("flags", "error"),
    [
        (["--test-keys", "sesame"], "--test-keys must have the form KEY:SECRET"),
        (["--test-keys", "a:b", "--auth", "tables.py"], "remove --test-keys"),
        (["--other-endpoint", "localhost:8000"], "--other-endpoint takes a URL"),
        (["--other-endpoint", "http://localhost:port"], "--other-endpoint takes a URL"),
    ],
)
def test_a_wrong_flag_starts_nothing(tmp_path, flags, error):
    write(tmp_path, {})
    output = run(tmp_path, *flags)
    assert (error in output, "key:" in output, "sesame" in output) == (True, False, False), output
