"""Runs Python in a project of a user, in a process that cannot look up a name or connect beyond this machine."""

import os
import re
import subprocess
import sys
from pathlib import Path

import warm

# As -v, without a header or a line for each test.
VERBOSE = "--verbosity=1", "--no-header", "-o", "verbosity_test_cases=-1"
GUARD = """
import os
import sys

LOCAL = (None, "", "127.0.0.1", "::1", "localhost")


def refuse(event, arguments):
    if event in ("socket.getaddrinfo", "socket.gethostbyname"):
        host = arguments[0]
    elif event in ("socket.connect", "socket.sendto") and isinstance(arguments[1], tuple):
        host = arguments[1][0]
    else:
        return
    if (host.decode() if isinstance(host, bytes) else host) not in LOCAL:
        with open(os.path.join(os.path.dirname(__file__), "escaped"), "a") as file:
            print(host, file=file)
        raise SystemExit(f"a connection to {host}")


sys.addaudithook(refuse)
"""

# pytest-trio imports Hypothesis if it is installed, which takes a fifth of a short run of pytest.
NO_HYPOTHESIS = 'raise ModuleNotFoundError("tests/testing/fresh_project.py hides it", name="hypothesis")'

DEFAULT_ACCOUNT = "-odynamodb_account=000000000000"
"""Lets a run use the tables of a running server's other clients."""

TABLES = """
def table(name, **more):
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
        **more,
    }


def put(client, name, id_="a"):
    return client.put_item(TableName=name, Item={"id": {"S": id_}})


def ids(client, name):
    return sorted(item["id"]["S"] for item in client.scan(TableName=name, ConsistentRead=True)["Items"])


def names(client):
    return client.list_tables()["TableNames"]
"""


def write(folder: Path, files: dict[str, str]) -> None:
    """Write the files of a project, and `tables.py` for them."""
    for name, text in {"tables.py": TABLES, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


def python_run(folder: Path, *arguments: str, **environment: str) -> str:
    """Run Python in a folder, with no AWS settings but `environment`. Return what it prints."""
    guard = folder / ".guard"
    guard.mkdir(exist_ok=True)
    (guard / "sitecustomize.py").write_text(GUARD)
    (guard / "hypothesis.py").write_text(NO_HYPOTHESIS)
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("AWS_", "PYTEST_")) and not name.lower().endswith("_proxy")
    }
    path = os.pathsep.join(filter(None, [str(guard), str(folder), os.environ.get("PYTHONPATH")]))
    own = {
        "HOME": str(folder),
        "USERPROFILE": str(folder),
        "PYTHONPATH": path,
        "AWS_EC2_METADATA_DISABLED": "true",
    }
    own["PYTEST_ADDOPTS"] = "-p no:hypothesispytest"
    options = {"cwd": folder, "env": {**inherited, **own, **environment}, "timeout": 300}
    has_own_pytest = (folder / "_pytest").exists()
    if not has_own_pytest and warm.can_fork(arguments, inherited | environment):
        printed = warm.output_of(arguments, **options)
    else:
        ended = subprocess.run(
            [sys.executable, *arguments], capture_output=True, text=True, check=False, **options
        )
        printed = ended.stdout + ended.stderr
    assert not (guard / "escaped").exists(), (guard / "escaped").read_text() + printed
    return printed


def pytest_run(folder: Path, *arguments: str, is_short: bool = False, **environment: str) -> str:
    """Run pytest likewise. Unless `is_short`, a report on findings has all advice, and the reason for each omission."""
    options = ["-q", "-p", "no:cacheprovider", "--rootdir", str(folder)]
    has_report = any(str(each).startswith(("--dynamodb-chaos", "--dynamodb-advice")) for each in arguments)
    verbose = VERBOSE if has_report and not is_short else ()
    options += [*verbose, "-o", "trio_mode=true", "-W", "error"]
    output = python_run(folder, "-m", "pytest", *options, *arguments, **environment)
    # The counts stay as -q prints them.
    return re.sub(r"(?m)^=+ (.* in \d+\.\d+s.*?) =+$", r"\1", output) if verbose else output
