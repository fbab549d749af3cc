"""The startup module of guarded subprocesses, and the commands that skip it."""

import subprocess
import sys

import pytest

from trinamo.testing.routing import own_moto

GUARD_URL = "http://127.0.0.1:7"


@pytest.mark.parametrize(
    ("command", "skips"),
    [
        ("python -E a.py", True),
        ("python3.12 -S a.py", True),
        ("PYTHONPATH=src python a.py $PYTHONPATH", True),
        ('PYTHONPATH="my src" python a.py "$PYTHONPATH"', True),
        ("PYTHONPATH=src:${PYTHONPATH} python a.py", False),
        ('PYTHONPATH="my src:$PYTHONPATH" python a.py', False),
        ("PYTHONPATH=$(dirname a/b):$PYTHONPATH python a.py", False),
    ],
)
def test_only_a_command_that_drops_the_path_skips_the_startup(command, skips):
    assert own_moto.skips_startup(command) == skips


def run(code, path):
    variables = own_moto.startup_variables({"PYTHONPATH": str(path)}, GUARD_URL)
    return subprocess.run(
        [sys.executable, "-c", code], env=variables, capture_output=True, text=True, check=True
    )


def test_the_startup_prints_only_the_errors_of_the_hidden_module(tmp_path):
    assert run("", tmp_path).stderr == ""
    (tmp_path / "sitecustomize.py").write_text("import not_installed")
    assert "not_installed" in run("", tmp_path).stderr


ENDPOINTS = f"""
import os

from botocore.configprovider import ConfiguredEndpointProvider

os.environ["AWS_ENDPOINT_URL_DYNAMODB"] = "{GUARD_URL}"
for os.environ["AWS_ENDPOINT_URL"] in "https://dynamodb.us-east-1.amazonaws.com", "https://dynamodb.us-east-1.api.aws":
    print(ConfiguredEndpointProvider({{}}, {{}}, "dynamodb").provide())
"""


@pytest.mark.slow
def test_an_endpoint_at_aws_does_not_override_the_guard(tmp_path):
    assert run(ENDPOINTS, tmp_path).stdout.split() == [GUARD_URL, GUARD_URL]
