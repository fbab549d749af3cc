"""Chaos and `simulate` give each program the same verdict behind every framework. One run of pytest has all cells."""

import re
from itertools import product

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

# The bodies of views: each bug is followed by its correct twin.
PROGRAMS = {
    "lost_update": """
    rooms = table.get_item(Key=KEY, ConsistentRead=True)["Item"]["rooms"]
    table.put_item(Item=KEY | {"rooms": rooms + 1})
    return {}
""",
    "atomic_update": """
    table.update_item(Key=KEY, UpdateExpression="ADD rooms :one", ExpressionAttributeValues={":one": 1})
    return {}
""",
    "double_booking": """
    if "Item" in table.get_item(Key=ROOM, ConsistentRead=True):
        raise TAKEN
    table.put_item(Item=ROOM | {"guest": guest})
    return {"guest": guest}
""",
    "single_booking": """
    try:
        table.put_item(Item=ROOM | {"guest": guest}, ConditionExpression="attribute_not_exists(id)")
    except table.meta.client.exceptions.ConditionalCheckFailedException:
        raise TAKEN
    return {"guest": guest}
""",
    "stale_response": """
    table.put_item(Item=KEY | {"guest": guest})
    return {"guest": table.get_item(Key=KEY)["Item"]["guest"]}
""",
    "fresh_response": """
    table.put_item(Item=KEY | {"guest": guest})
    return {"guest": table.get_item(Key=KEY, ConsistentRead=True)["Item"]["guest"]}
""",
}
BUGS = {"lost_update": "race", "double_booking": "race", "stale_response": "stale_reads"}

FASTAPI = 'app = fastapi.FastAPI()\n@app.post("/{guest}")\n'
POWERTOOLS = """
app = APIGatewayRestResolver()
def handler(event, context):
    return app.resolve(event, context)
@app.post("/<guest>")
"""
# The code before the view, the error for a taken room, and the function of the test that calls the view.
FRAMEWORKS = {
    "plain": ("", "FileExistsError()", "call_view"),
    "event_loop": (
        "def handler(guest):\n    return asyncio.get_event_loop().run_until_complete(view(guest))\nasync ",
        "FileExistsError()",
        "call_view",
    ),
    "fastapi_def": (FASTAPI, "fastapi.HTTPException(409)", "call_fastapi"),
    "fastapi_async": (FASTAPI + "async ", "fastapi.HTTPException(409)", "call_fastapi"),
    "flask": ('app = flask.Flask(__name__)\n@app.post("/<guest>")\n', "Conflict()", "call_flask"),
    "mangum": (
        FASTAPI.replace("\n@", "\nhandler = Mangum(app)\n@"),
        "fastapi.HTTPException(409)",
        "call_lambda",
    ),
    "powertools": (
        POWERTOOLS,
        'ServiceError(409, "taken")',
        "call_lambda",
    ),
}
CELLS = list(product(FRAMEWORKS, PROGRAMS))

HOTEL = """
import asyncio

import boto3, fastapi, flask
from aws_lambda_powertools.event_handler import APIGatewayRestResolver
from aws_lambda_powertools.event_handler.exceptions import ServiceError
from mangum import Mangum
from werkzeug.exceptions import Conflict

asyncio.set_event_loop(loop := asyncio.new_event_loop())
dynamodb = boto3.resource("dynamodb", "us-east-1")
KEY, ROOM = {"id": "hotel"}, {"id": "suite"}
"""
SUITE = """
import asyncio, importlib, json, time
from functools import partial

import pytest
from fastapi.testclient import TestClient
from trinamo.testing import simulate

import tables


def call_view(cell, guest):
    try:
        return getattr(cell, "handler", cell.view)(guest)
    except FileExistsError:
        return {}


def call_fastapi(cell, guest):
    return TestClient(cell.app).post(f"/{guest}").json()


def call_flask(cell, guest):
    return cell.app.test_client().post(f"/{guest}").json or {}


def call_lambda(cell, guest):
    event = {"resource": "/", "httpMethod": "POST", "path": f"/{guest}", "requestContext": {}}
    return json.loads(cell.handler(event, None)["body"])


def add_tests(name, caller):
    cell, declared = importlib.import_module(name), [tables.table(name)]
    call, table = partial(caller, cell), cell.table

    def check(together, *guests):
        table.put_item(Item=cell.KEY | {"rooms": 0, "guest": "nobody"})
        bodies = together(*(partial(call, each) for each in guests))
        named = [each["guest"] for each in bodies if "guest" in each]
        if name.endswith("update"):
            assert table.get_item(Key=cell.KEY, ConsistentRead=True)["Item"]["rooms"] == len(guests), "wrong"
        else:
            assert set(named) <= set(guests), "wrong"
            assert len(named) == (1 if name.endswith("booking") else len(guests)), "wrong"

    @pytest.mark.dynamodb(tables=declared)
    def ordinary():
        check(lambda only: [only()], "ann")

    @simulate(tables=declared, faults=["stale_reads" if name.endswith("response") else "hold"], runs=6)
    def simulated(sim):
        def together(*calls):
            time.sleep(5)  # until every replica has the first item
            return [each.result for each in sim.together(*calls)]

        check(together, *(["ann"] if name.endswith("response") else ["ann", "bob"]))

    globals().update({f"test_chaos_{name}": ordinary, f"test_simulate_{name}": simulated})


for name, caller in CALLERS.items():
    add_tests(name, globals()[caller])


def test_that_leaves_an_idle_worker_and_no_event_loop():
    import anyio

    asyncio.run(anyio.to_thread.run_sync(int))
"""


@pytest.fixture(scope="module")
def verdicts(tmp_path_factory):
    folder, files, callers = tmp_path_factory.mktemp("frameworks"), {"hotel.py": HOTEL}, {}
    for framework, program in CELLS:
        name = f"{framework}_{program}"
        head, error, callers[name] = FRAMEWORKS[framework]
        view = f"def view(guest: str):{PROGRAMS[program].replace('TAKEN', error)}"
        files[f"{name}.py"] = f"from hotel import *\ntable = dynamodb.Table({name!r})\n{head}{view}"
    write(folder, files | {"test_hotel.py": SUITE.replace("CALLERS", repr(callers))})
    return run(
        folder, "--dynamodb-chaos-only=race,stale_reads", "--tb=line", "-rf", "-Wdefault", COLUMNS="200"
    )


@pytest.mark.soak  # chaos has test_middleware.py, and simulate has test_frameworks.py
def test_no_verdict_depends_on_the_framework(verdicts):
    """It is one test, so that only one worker of xdist pays for the run."""
    found = {(each.path.removesuffix(".py"), each.kinds[0], each.confirmed) for each in verdicts.findings}
    bugs = {f"{framework}_{program}": BUGS[program] for framework, program in CELLS if program in BUGS}
    assert len(verdicts.tests) == 2 * len(CELLS) + 1
    assert found == {(name, kind, True) for name, kind in bugs.items()}, verdicts.output
    assert verdicts.failed == {f"test_{tool}_{name}" for tool in ("chaos", "simulate") for name in bugs}
    assert set(re.findall(r"test_simulate_(\w+) - AssertionError: wrong", verdicts.output)) == set(bugs)
    assert f"chaos examined {len(CELLS)} tests" in verdicts.output
    assert not re.findall(
        r"did not examine|reran whole|ResourceWarning|trinamo\S+ DeprecationWarning", verdicts.output
    )
