"""A user's project for `test_pages.py`. Each test has one item and asserts nothing. A line that must be reported names the kind.

`# KIND` is a confirmed finding, and `# KIND?` is advice.
"""

ARCHIVE = """
import base64, copy, enum, json, threading, time

import boto3
from boto3.dynamodb.conditions import Attr, Key

db = boto3.resource("dynamodb")
table = db.Table("archive")
client = db.meta.client
BOX = {"KeyConditionExpression": Key("pk").eq("box")}
SEALED = {"FilterExpression": Attr("kind").eq("sealed")}
KEYS = [{"pk": "box", "sk": "file#f1"}, {"pk": "shelf", "sk": "-"}]
Kind = enum.Enum("Kind", "sealed open")


def parsed(item):
    return item["id"], Kind[item["kind"]].name


def one_page(cursor=None, **request):
    page = table.query(**BOX, **request, **({"ExclusiveStartKey": cursor} if cursor else {}))
    return page["Items"], page.get("LastEvaluatedKey")


def puts(*names):
    return {"archive": [{"PutRequest": {"Item": {"pk": "new", "sk": name}}} for name in names]}


def faulty_list():
    return [item["sk"] for item in table.query(**BOX)["Items"]]  # short_pages?


def faulty_empty_cursor():
    page = table.query(**BOX, Limit=5)  # short_pages?
    return {"files": page["Items"], "nextToken": page.get("NextToken")}


def correct_cursor_from_one_more_item():
    items = table.query(**BOX, Limit=6)["Items"]
    return {"files": items[:5], "nextToken": items[4]["sk"] if len(items) > 5 else None}


def faulty_count():
    return table.query(**BOX, Select="COUNT")["Count"]  # short_pages?


def faulty_index_by_id():
    return dict(map(parsed, table.query(**BOX)["Items"]))  # short_pages?


def faulty_largest():
    return max(item["size"] for item in table.query(**BOX)["Items"])  # short_pages?


def faulty_search():
    return any(item["kind"] == "sealed" for item in table.query(**BOX)["Items"])  # short_pages?


def faulty_update_of_each():
    for item in table.query(**BOX)["Items"]:  # short_pages?
        key = {"pk": "box", "sk": item["sk"]}
        table.update_item(Key=key, UpdateExpression="REMOVE kind", ConditionExpression=Attr("kind").exists())


def faulty_statement():
    return client.execute_statement(Statement="SELECT id FROM archive WHERE pk = 'box'")["Items"]  # short_pages?


def faulty_caller_of_a_helper():
    return len(one_page()[0])  # short_pages?


def faulty_printed_response():
    print(page := table.query(**BOX))  # short_pages?
    return page["Items"]


def faulty_first_page_of_a_paginator():
    return next(iter(client.get_paginator("query").paginate(TableName="archive", **BOX)))["Items"]  # short_pages?


# These calls may be correct, because they put the remainder where chaos does not look.
unseen = threading.local()


def faulty_unless_the_copy_is_used():
    unseen.page = {**(page := table.query(**BOX))}  # short_pages?
    return page["Items"]


def faulty_unless_the_deep_copy_is_used():
    unseen.page = copy.deepcopy(page := table.query(**BOX))  # short_pages?
    return page["Items"]


def faulty_unless_the_json_is_used():
    unseen.text = json.dumps(page := table.query(**BOX), default=str)  # short_pages?
    return page["Items"]


def faulty_unless_the_response_is_read_later():
    Page.latest = table.query(**BOX)  # short_pages?
    return Page.latest["Items"]


def faulty_unless_the_job_continues():
    found, cursor = [], None
    for _ in range(2):
        page = table.query(**BOX, **({"ExclusiveStartKey": cursor} if cursor else {}))  # short_pages?
        found += page["Items"]
        unseen.cursor = cursor = page.get("LastEvaluatedKey")
        if not cursor:
            break
    return found


def faulty_unless_the_backlog_is_sent():
    unseen.backlog = db.batch_write_item(RequestItems=puts("a"))["UnprocessedItems"]  # unprocessed_items?


def faulty_unless_the_backlog_of_a_loop_is_sent():
    left = puts("a", "b")
    for _ in range(2):
        left = left and db.batch_write_item(RequestItems=left)["UnprocessedItems"]  # unprocessed_items?
    unseen.backlog = left


def faulty_limit_with_a_filter():
    return bool(table.query(**BOX, **SEALED, Limit=1)["Items"])  # empty_pages


def faulty_lookup_with_a_filter():
    found = table.query(IndexName="by-id", KeyConditionExpression=Key("id").eq("f1"), **SEALED)  # empty_pages?
    return found["Items"][0]["sk"]


def faulty_stop_at_an_empty_page():
    found, start = [], {}
    while (page := table.query(**BOX, **SEALED, **start))["Items"]:  # empty_pages
        found += page["Items"]
        if "LastEvaluatedKey" not in page:
            break
        start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
    return found


def faulty_second_page_without_the_filter():
    page = table.query(**BOX, **SEALED)
    found = page["Items"]
    while "LastEvaluatedKey" in page:
        page = table.query(**BOX, ExclusiveStartKey=page["LastEvaluatedKey"])  # short_pages
        found += page["Items"]
    return found


def faulty_second_page_without_the_index():
    request = {"KeyConditionExpression": Key("id").eq("f1")}
    page = table.query(IndexName="by-id", **request)
    while "LastEvaluatedKey" in page:
        page = table.query(**request, ExclusiveStartKey=page["LastEvaluatedKey"])  # short_pages


def faulty_name_of_the_parameter():
    start = {}
    while "LastEvaluatedKey" in (page := table.query(**BOX, **start)):  # short_pages
        start = {"StartKey": page["LastEvaluatedKey"]}


def faulty_loop_without_a_start():
    while "LastEvaluatedKey" in table.query(**BOX):  # short_pages
        pass


def faulty_loop_that_keeps_one_page():
    start = {}
    while "LastEvaluatedKey" in (page := table.query(**BOX, **start)):  # short_pages
        start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}
    return page["Items"]


def faulty_two_pages():
    page = table.query(**BOX)  # short_pages
    if "LastEvaluatedKey" in page:
        return page["Items"] + table.query(**BOX, ExclusiveStartKey=page["LastEvaluatedKey"])["Items"]
    return page["Items"]


def faulty_write_of_one():
    db.batch_write_item(RequestItems=puts("a"))  # unprocessed_items


def faulty_read_of_one():
    return db.batch_get_item(RequestItems={"archive": {"Keys": KEYS[:1]}})["Responses"]["archive"]  # unprocessed_keys


def faulty_single_retry():
    if left := db.batch_write_item(RequestItems=puts("a", "b"))["UnprocessedItems"]:  # unprocessed_items
        db.batch_write_item(RequestItems=left)


def faulty_retry_that_keeps_one_part():
    left = {"archive": {"Keys": KEYS}}
    while left:
        response = db.batch_get_item(RequestItems=left)  # unprocessed_keys
        found, left = response["Responses"]["archive"], response["UnprocessedKeys"]
    return found


def faulty_trust():
    return table.get_item(Key=KEYS[1])["Item"]["keeper"]  # expired_item?


def correct_check_of_the_ttl():
    item = table.get_item(Key=KEYS[1])["Item"]
    return item["keeper"] if item["ends"] > time.time() else None


def correct_addition():
    table.put_item(Item={"pk": "box", "sk": "file#f1", "id": "f1", "kind": "sealed", "size": 3, "text": "t" * 99})


def correct_loop():
    found, cursor = one_page(**SEALED)
    pages = 1
    while cursor:
        more, cursor = one_page(cursor, **SEALED)
        found, pages = found + more, pages + 1
    return {"items": list(map(parsed, found)), "pages": pages}


def correct_paginator():
    return [page["Items"] for page in client.get_paginator("query").paginate(TableName="archive", **BOX)]


def correct_first_match():
    pages = client.get_paginator("query").paginate(TableName="archive", **BOX)
    return next((item for page in pages for item in page["Items"] if item["kind"] == "sealed"), None)


def correct_first_item():
    return [parsed(item) for item in table.query(**BOX)["Items"]][0]


def correct_top_three():
    return table.query(**BOX, ScanIndexForward=False)["Items"][:3]


def correct_limit():
    return table.query(**BOX, Limit=20)["Items"]


def correct_existence_check():
    return table.query(**BOX)["Count"] > 0


def correct_unique_item():
    (item,) = table.query(IndexName="by-id", KeyConditionExpression=Key("id").eq("f1"))["Items"]
    return item


def correct_checked_item():
    items = table.query(IndexName="by-id", KeyConditionExpression=Key("id").eq("f1"))["Items"]
    if len(items) != 1:
        raise LookupError(f"expected one file, but found {len(items)}")
    return items[0]


def correct_whole_key():
    return table.query(KeyConditionExpression=Key("pk").eq("box") & Key("sk").eq("file#f1"), **SEALED)["Items"]


def correct_token():
    items, cursor = one_page(**SEALED, Limit=10)
    token = cursor and base64.b64encode(json.dumps(cursor).encode()).decode()
    return {"statusCode": 200, "body": json.dumps({"ids": [item["id"] for item in items], "next": token})}


def correct_error():
    items, cursor = one_page()
    if cursor:
        raise OverflowError("the box is too full")
    return items


def correct_drain():
    while items := table.query(**BOX, ConsistentRead=True)["Items"]:
        for item in items:
            table.delete_item(Key={"pk": "box", "sk": item["sk"]})


def correct_batch_writer():
    with table.batch_writer() as batch:
        batch.put_item({"pk": "new", "sk": "a"})


def correct_retries():
    left, found = {"archive": {"Keys": KEYS}}, []
    for attempt in range(3):
        response = db.batch_get_item(RequestItems=left)
        found += response["Responses"]["archive"]
        if not (left := response["UnprocessedKeys"]):
            return found, attempt
    raise TimeoutError


def correct_count_of_what_is_left():
    return len(db.batch_write_item(RequestItems=puts("a", "b"))["UnprocessedItems"].get("archive", ()))


class Page(list):
    pass


def correct_page_object():
    items, cursor = one_page()
    page = Page(items)
    page._cursor = cursor
    return page


class Reader:
    _cursor = None

    def correct_next_page(self):
        items, self._cursor = one_page(self._cursor)
        return items
"""

TESTS = """
import time

import boto3
import pytest

import archive
from trinamo.testing import mock_dynamodb

CALLS = [each for name, each in vars(archive).items() if name.startswith(("faulty_", "correct_"))]


@pytest.fixture(scope="module")
def table():
    with mock_dynamodb():
        index = {"IndexName": "by-id", "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}]}
        table = boto3.resource("dynamodb").create_table(
            TableName="archive",
            AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", "id")],
            KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
            GlobalSecondaryIndexes=[index | {"Projection": {"ProjectionType": "ALL"}}],
            BillingMode="PAY_PER_REQUEST",
        )
        ttl = {"Enabled": True, "AttributeName": "ends"}
        table.meta.client.update_time_to_live(TableName="archive", TimeToLiveSpecification=ttl)
        table.put_item(Item={"pk": "shelf", "sk": "-", "keeper": "ann", "ends": int(time.time()) + 86_400})
        yield table


@pytest.mark.parametrize("call", [*CALLS, archive.Reader().correct_next_page], ids=lambda each: each.__name__)
def test(table, call):
    table.put_item(Item={"pk": "box", "sk": "file#f1", "id": "f1", "kind": "sealed", "size": 3, "text": "t" * 99})
    for name in "ab":
        table.delete_item(Key={"pk": "new", "sk": name})
    call()
"""

FILES = {"archive.py": ARCHIVE, "test_archive.py": TESTS}
