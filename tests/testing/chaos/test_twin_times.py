"""A correct and a faulty program that send the same requests get the same advice, which says what chaos cannot tell."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

NOW = "int(time.time())"
LOCKED_NUMBER = """
def {name}(key):
    while True:
        old = load(key, True)["n"]
        with suppress(Refused):
            rows.update_item(
                Key={{"id": key}}, UpdateExpression="SET n = :new, stamp = :now", ConditionExpression="n = :old",
                ExpressionAttributeValues={{":old": old, ":new": old + 1, ":now": {now}}},
            )
            return
"""
ADDITION = """
def {name}(key):
    rows.update_item(
        Key={{"id": key}}, UpdateExpression="ADD {number} :one", ConditionExpression="{number} {test} :bound",
        ExpressionAttributeValues={{":one": 1, ":bound": {bound}}},
    )
"""
READ_THROUGH = """
def {name}(key, at):
    item = load(key)
    if not item:
        item = {{"id": key, "plan": "basic", "at": at}}
        rows.put_item(Item=item)
    return {result}
"""
GET_OR_DRAW = """
def {name}(key):
    item = load(key)
    if not item:
        item = {{"id": key, "code": {drawn}}}
        rows.put_item(Item=item)
    return {result}
"""
DRAWN = {
    "digits": "str(uuid.uuid4().int)",
    "letters": "''.join(chr(97 + each % 26) for each in uuid.uuid4().bytes)",
    "hex": "uuid.uuid4().hex",
    "number": "uuid.uuid4().int >> 4 | 1 << 123",
}
"""A door code, which must stay, or a cached access token, which need not."""
COPY = """
def {name}(key):
    found = rows.query(KeyConditionExpression=Key("id").eq(key))["Items"]
    rows.put_item(Item={{"id": "copy", "code": found[0]["code"] if found else ""}})
    rows.update_item(Key={{"id": key}}, UpdateExpression="SET phase = :phase", ExpressionAttributeValues={{":phase": {phase}}})
"""
KEEP_THE_HIGHEST = """
def {name}(key, top):
    if int(load(key, True)["top"]) < int(top):
        rows.update_item(Key={{"id": key}}, UpdateExpression="SET top = :top", ExpressionAttributeValues={{":top": top}})
"""
FORMS = {
    "new_seconds": (NOW, NOW),
    "recent_seconds": (NOW, f"{NOW} - 5"),
    "old_seconds": (NOW, "1_600_000_000"),
    "text": ("datetime.now().isoformat()", "'2020-02-02T02:02:02'"),
    "nested": ("{'at': time.time_ns()}", "{'at': 1_600_000_000_000_000_000}"),
}
"""The time that the call stores, and the one that the item has."""
TWINS = [(f"{program}_{form}", *times) for form, times in FORMS.items() for program in ("beat", "like")]

HEAD = """
import boto3, pytest, time, uuid
from boto3.dynamodb.conditions import Key
from contextlib import suppress
from datetime import datetime

rows = boto3.resource("dynamodb", "us-east-1").Table("rows")
Refused = rows.meta.client.exceptions.ConditionalCheckFailedException

def load(key, consistent=False):
    return rows.get_item(Key={"id": key}, ConsistentRead=consistent).get("Item")
"""
TESTS_HEAD = """
from app import *
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("rows")])
"""


def examined(folder, kind, functions, tests):
    """`tests` has the body of a test for each name."""
    bodies = "".join(f"\ndef test_{name}():\n    {body}\n" for name, body in tests.items())
    write(folder, {"app.py": HEAD + "".join(functions), "test_app.py": TESTS_HEAD + bodies})
    return run(folder, f"--dynamodb-chaos-only={kind}")


def only(result, name):
    assert len(result.of(f"test_{name}")) == 1, result.output
    finding = result.of(f"test_{name}")[0]
    return finding.confirmed, " ".join(finding.text.split())


@pytest.fixture(scope="module")
def retries(tmp_path_factory):
    functions = [LOCKED_NUMBER.format(name=name, now=now) for name, now, _ in TWINS]
    tests = {
        name: f"rows.put_item(Item=dict(id='a', n=3, stamp={old})); {name}('a')" for name, _, old in TWINS
    }
    for name, now in ("edit", "'new title'"), ("count", "'title'"):
        functions.append(LOCKED_NUMBER.format(name=name, now=now))
        tests[name] = f"rows.put_item(Item=dict(id='a', n=3, stamp='title')); {name}('a')"
    for name, number, test, bound in [
        ("invalidate", "cacheGeneration", ">=", 0),
        ("bill", "imageGeneration", ">=", 0),
        ("use_quota", "imageGeneration", "<", 50),
        ("avoid_overflow", "generation", "<", 65_535),
        ("revise", "revision", ">=", 0),
    ]:
        functions.append(ADDITION.format(name=name, number=number, test=test, bound=bound))
        tests[name] = f"rows.put_item(Item=dict(id='a', {number}=3)); {name}('a')"
    return examined(tmp_path_factory.mktemp("retries"), "lost_answer", functions, tests)


@pytest.mark.parametrize("name", [name for name, *_ in TWINS])
def test_a_heartbeat_and_a_like_get_advice_whatever_the_form_and_age_of_their_time(retries, name):
    is_confirmed, text = only(retries, name)
    assert not is_confirmed
    assert "Chaos cannot tell whether n is a count or the version" in text


def test_a_locked_number_is_a_version_beside_new_data_and_a_count_without(retries):
    assert not retries.of("test_edit")
    assert only(retries, "count")[0]


@pytest.mark.parametrize(
    ("name", "number"),
    [
        ("invalidate", "cacheGeneration"),
        ("bill", "imageGeneration"),
        ("revise", "revision"),
        ("avoid_overflow", "generation"),
    ],
)
def test_the_report_says_which_name_has_lowered_a_finding(retries, name, number):
    is_confirmed, text = only(retries, name)
    assert not is_confirmed
    assert f"This is advice because the name {number} suggests" in text


def test_a_number_with_a_limit_is_no_generation(retries):
    assert only(retries, "use_quota")[0]


CLOSE = {
    "texts": ("2031-05-05T08:00:00Z", "2031-05-05T08:00:02Z"),
    "ids": (1_234_000_007, 1_234_000_008),
    "digits": ("2025550143", "2025550144"),
}


@pytest.fixture(scope="module")
def stale(tmp_path_factory):
    calls = {f"note_{form}": ("{'statusCode': 200}", values) for form, values in CLOSE.items()}
    calls |= dict.fromkeys(("cache_plan", "sign_up"), ("item['plan']", CLOSE["texts"]))
    functions = [READ_THROUGH.format(name=name, result=result) for name, (result, _) in calls.items()]
    tests = {
        name: "; ".join(f"{name}('a', {each!r})" for each in values) for name, (_, values) in calls.items()
    }
    for name, phase in ("log_code", "'begun'"), ("ship_to_code", "'begun'"), ("write_back", "len(found)"):
        functions.append(COPY.format(name=name, phase=phase))
        tests[name] = f"rows.put_item(Item=dict(id='a', code='x7', phase='new')); {name}('a')"
    draws = {f"draw_{form}": (drawn, "item['code']") for form, drawn in DRAWN.items()}
    draws |= {"tag": (DRAWN["letters"], "'basic'"), "stamp": ("datetime.now().isoformat()", "item")}
    for name, (drawn, result) in draws.items():
        functions.append(GET_OR_DRAW.format(name=name, drawn=drawn, result=result))
        tests[name] = f"{name}('a'); {name}('a')"
    return examined(tmp_path_factory.mktemp("stale"), "stale_reads", functions, tests)


@pytest.mark.parametrize("form", CLOSE)
def test_an_overwrite_is_confirmed_although_the_two_arguments_are_close(stale, form):
    assert only(stale, f"note_{form}")[0]


@pytest.mark.parametrize("name", ["cache_plan", "sign_up", *(f"draw_{form}" for form in DRAWN)])
def test_a_cache_and_a_record_that_return_what_they_store_get_advice(stale, name):
    is_confirmed, text = only(stale, name)
    assert not is_confirmed
    assert "This is harmless if the item is a cache" in text


@pytest.mark.parametrize("name", ["tag", "stamp"])
def test_a_refill_may_renew_a_time_or_a_random_value_that_no_caller_gets(stale, name):
    assert not stale.of(f"test_{name}")


@pytest.mark.parametrize("name", ["log_code", "ship_to_code"])
def test_a_stale_range_that_changes_only_another_item_gets_advice(stale, name):
    is_confirmed, text = only(stale, name)
    assert not is_confirmed
    assert "Chaos cannot tell whether that item must be up to date" in text


def test_a_stale_range_that_changes_its_own_item_is_confirmed(stale):
    assert only(stale, "write_back")[0]


def test_races_take_the_same_values_for_times_as_other_rules(tmp_path):
    """A sliding session is correct, and a highest bid is not. Their values are texts of digits."""
    values = {"slide": "1700000900", "bid": "1700000900", "bid_less": "900"}
    functions = [KEEP_THE_HIGHEST.format(name=name) for name in values]
    tests = {
        name: f"rows.put_item(Item=dict(id='a', top='1')); {name}('a', '{value}')"
        for name, value in values.items()
    }
    result = examined(tmp_path, "race", functions, tests)
    assert {name: only(result, name)[0] for name in values} == {
        "slide": False,
        "bid": False,
        "bid_less": True,
    }
