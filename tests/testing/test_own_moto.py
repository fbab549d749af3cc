"""The startup module of guarded subprocesses, and the commands that skip it."""

import os
import subprocess
import sys

import pytest

from trinamo.testing.routing import own_moto

GUARD_URL = "http://127.0.0.1:7"


@pytest.mark.parametrize(
    ("command", "skips"),
    [
        ("python -E a.py", False),
        ("python3.12 -S a.py", True),
        ("PYTHONPATH=src python a.py", False),
        ("{other} a.py", True),
        ("cd src && STAGE=test {other} a.py", True),
        ("ls {other} a.py", False),
    ],
)
def test_only_a_python_without_our_packages_skips_the_startup(command, skips, tmp_path):
    other = tmp_path / "python3"
    other.symlink_to(sys.executable)
    assert own_moto.skips_startup(command.format(other=other), os.path.dirname(sys.executable)) == skips


def run(code, **variables):
    return subprocess.run(
        [sys.executable, "-c", code], env=variables, capture_output=True, text=True, check=True
    )


def test_only_a_guarded_python_loads_the_startup_module():
    code = "import sys; print([name for name in sys.modules if 'trinamo' in name])"
    assert run(code).stdout == "[]\n"
    assert run(code, TRINAMO_GUARD_URL=GUARD_URL).stdout == "['_trinamo_guard']\n"


ENDPOINTS = f"""
import os

from botocore.configprovider import ConfiguredEndpointProvider

os.environ["AWS_ENDPOINT_URL_DYNAMODB"] = "{GUARD_URL}"
for os.environ["AWS_ENDPOINT_URL"] in "https://dynamodb.us-east-1.amazonaws.com", "https://dynamodb.us-east-1.api.aws":
    print(ConfiguredEndpointProvider({{}}, {{}}, "dynamodb").provide())
"""


@pytest.mark.slow
def test_an_endpoint_at_aws_does_not_override_the_guard(tmp_path):
    assert run(ENDPOINTS, TRINAMO_GUARD_URL=GUARD_URL).stdout.split() == [GUARD_URL, GUARD_URL]
