"""`trinamo run` says that another emulator does not get the user's keys."""

import sys

import pytest

from testing.fresh_project import python_run

EMULATOR = {"AWS_ENDPOINT_URL": "http://127.0.0.1:9"}  # nothing is sent there


@pytest.mark.slow
@pytest.mark.parametrize(
    ("variables", "has_note"),
    [
        (EMULATOR | {"AWS_ACCESS_KEY_ID": "sesame"}, True),
        (EMULATOR | {"AWS_ACCESS_KEY_ID": "test"}, False),
        ({"AWS_ACCESS_KEY_ID": "sesame"}, False),
    ],
)
def test_a_note_appears_if_an_emulator_gets_other_keys(tmp_path, variables, has_note):
    command = sys.executable, "-c", "import os; print('key:', os.environ['AWS_ACCESS_KEY_ID'])"
    output = python_run(tmp_path, "-m", "trinamo.cli.main", "run", "--", *command, **variables)
    assert ("key: test" in output, "sesame" in output) == (True, False), output
    assert ("pass them to its clients" in output) == has_note, output
