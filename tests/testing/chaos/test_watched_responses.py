"""Chaos sees whether code takes a cursor, with every client. That watching never gives correct code a confirmed finding."""

import copy
import json
import pickle
import re

import pytest

from testing import test_aiomoto
from testing.chaos import test_adapter
from testing.chaos.chaos_runs import installed, run
from testing.fresh_project import write
from trinamo.testing.callers.senders import SdkCall
from trinamo.testing.callers.stacks import Stack
from trinamo.testing.chaos_adapter.calls.remainders import Remainders

PAGE = {"Items": [{"id": "a"}], "Count": 1, "LastEvaluatedKey": {"id": "a"}}


def matched(page):
    match page:
        case {"LastEvaluatedKey": cursor}:
            return cursor


TAKING = {
    "json": json.dumps,
    "indented json": lambda page: json.dumps(page, indent=1, sort_keys=True),
    "copy": copy.copy,
    "deepcopy": copy.deepcopy,
    "the method copy": lambda page: page.copy(),
    "dict": dict,
    "pickle": lambda page: pickle.loads(pickle.dumps(page)),
    "keywords": lambda page: (lambda **members: members)(**page),
    "union": lambda page: page | {},
    "reversed union": lambda page: {} | page,
    "format": "{LastEvaluatedKey}".format_map,
    "match": matched,
    "popitem": lambda page: page.popitem(),
}
NOT_TAKING = {
    "equality": lambda page: (page == PAGE, PAGE == page, page != {}),  # noqa: SIM300  # both operands
    "isinstance": lambda page: isinstance(page, dict),
    "repr": lambda page: (repr(page), f"{page}"),
    "names": lambda page: (list(page), len(page)),
    "items": lambda page: page["Items"],
}


@pytest.mark.parametrize("name", [*TAKING, *NOT_TAKING])
def test_a_watched_response_gives_the_results_of_a_dict(name):
    use, remainders = (TAKING | NOT_TAKING)[name], Remainders(is_on=True)
    found = use(remainders.watch(SdkCall("Scan", {}, Stack((), None, False, False)), dict(PAGE)))
    assert (type(found), found) == (type(expected := use(dict(PAGE))), expected)
    assert bool(remainders.taken(list)) == (name in TAKING)


APP = """
import asyncio, threading

import boto3, orjson, yaml
from aiobotocore.session import get_session
from pynamodb.attributes import UnicodeAttribute
from pynamodb.connection import Connection
from pynamodb.models import Model

unseen = threading.local()
client, connection = boto3.client("dynamodb"), Connection(region="us-east-1")
FILTERED = {"FilterExpression": "attribute_exists(id)", "Limit": 500}  # any other unread page is advice
SCAN = {"TableName": "seeds", **FILTERED}


class Seed(Model):
    class Meta:
        table_name, region = "seeds", "us-east-1"

    id = UnicodeAttribute(hash_key=True)


def sow():
    client.put_item(TableName="seeds", Item={"id": {"S": "bean" * 99}})


def count_and_dump():
    total, start = 0, {}
    while True:
        page = client.scan(**SCAN, **start)
        assert type(page) is dict and yaml.safe_dump(page)
        total += page["Count"]
        if "LastEvaluatedKey" not in page:
            return total
        start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}


def count_with_a_paginator():
    return len(client.get_paginator("scan").paginate(**SCAN).build_full_result()["Items"])


def count_and_save_as_yaml():
    unseen.text = yaml.safe_dump(page := client.scan(**SCAN))  # advice
    return page["Count"]


def count_and_save_with_a_native_library():
    unseen.text = orjson.dumps(page := client.scan(**SCAN))  # advice
    return page["Count"]


def count_and_save_with_a_native_fallback():
    unseen.text = orjson.dumps(page := client.scan(**SCAN), default=str)  # advice
    return page["Count"]


def count_and_save_only_the_items():
    unseen.text = orjson.dumps(items := client.scan(**SCAN)["Items"])  # confirmed
    return len(items)


def count_with_a_model():
    return len(list(Seed.scan()))


def count_a_page_of_pynamodb():
    return connection.dispatch("Scan", dict(SCAN))["Count"]  # confirmed


def count_and_save_with_pynamodb():
    page = connection.dispatch("Scan", dict(SCAN))  # advice
    unseen.cursor = page.get("LastEvaluatedKey")
    return page["Count"]


async def count_with_an_async_paginator():
    async with get_session().create_client("dynamodb") as db:
        return sum([page["Count"] async for page in db.get_paginator("scan").paginate(**SCAN)])


async def count_an_async_page():
    async with get_session().create_client("dynamodb") as db:
        return (await db.scan(**SCAN))["Count"]  # confirmed


async def count_and_save_an_async_page():
    async with get_session().create_client("dynamodb") as db:
        page = await db.scan(**SCAN)  # advice
    unseen.cursor = page.get("LastEvaluatedKey")
    return page["Count"]
"""
WITH_AIOBOTO3 = """
import aioboto3


async def count_a_page_of_a_resource():
    async with aioboto3.Session().resource("dynamodb") as db:
        return (await (await db.Table("seeds")).scan(**FILTERED))["Count"]  # confirmed


async def count_and_save_a_page_of_a_resource():
    async with aioboto3.Session().resource("dynamodb") as db:
        page = await (await db.Table("seeds")).scan(**FILTERED)  # advice
    unseen.cursor = page.get("LastEvaluatedKey")
    return page["Count"]
"""
SUITE = """
import asyncio, inspect

import pytest

import app, tables


@pytest.fixture(scope="module", autouse=True)
def table():
    app.client.create_table(**tables.table("seeds"))


def test_sow():
    app.sow()


@pytest.mark.parametrize("name", [each for each in vars(app) if each.startswith("count")])
def test_count(name):
    count = getattr(app, name)
    assert (asyncio.run(count()) if inspect.iscoroutinefunction(count) else count()) == 1
"""
LIBRARIES = {"aiomoto": test_aiomoto.PINS, "oldest": test_adapter.PINS + test_adapter.NEEDED}


@pytest.mark.slow
@pytest.mark.parametrize("libraries", ["aiomoto", pytest.param("oldest", marks=pytest.mark.soak)])
def test_a_cursor_is_dropped_for_certain_only_if_the_code_has_not_taken_it(
    tmp_path, monkeypatch, cache, libraries
):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, libraries, LIBRARIES[libraries])))
    app = APP + WITH_AIOBOTO3 * (libraries == "aiomoto")
    write(tmp_path, {"app.py": app, "test_seeds.py": SUITE})
    options = "--trinamo", "--dynamodb-chaos-only=short_pages,empty_pages", "-W", "ignore"
    seeds = run(tmp_path, *options, "-pno:trio", "-pno:anyio", "-pno:xdist", AWS_DEFAULT_REGION="us-east-1")
    found = [(each.code, "confirmed" if each.confirmed else "advice") for each in seeds.findings]
    assert sorted(found) == sorted(re.findall(r"^(.*  # (\w+))$", app, re.MULTILINE)), seeds.output
    assert "did not " not in seeds.output
