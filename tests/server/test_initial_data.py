"""Claims about `--init`, over the in-memory database that operations are tested with."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
import trio

from gateway.operations.memory import MemoryDatabase
from trinamo.gateway.http import ApiRequest
from trinamo.gateway.operations import perform
from trinamo.model.tables.specs import TableAddress, Tag
from trinamo.server.init import loader as initial
from trinamo.server.init.loader import InitialLoader
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

REGION = "eu-west-3"
NO_REQUEST = '"tables" contains no CreateTable request with a TableName'
UNKNOWN = (
    'this file contains no CreateTable request, no "tables" or "items", and no CloudFormation, SAM, Serverless'
    " or Terraform resources"
)


class TrioClock:
    def monotonic(self) -> float:
        return trio.current_time()

    def wall(self) -> float:
        return trio.current_time()

    async def sleep_until(self, deadline: float) -> None:
        await trio.sleep_until(deadline)

    def cancel_scope(self, deadline: float) -> trio.CancelScope:
        return trio.CancelScope(deadline=deadline)


class Service:
    """Performs operations over a database in memory, and records their names."""

    def __init__(self) -> None:
        self.database = MemoryDatabase()
        self.operations: list[str] = []
        self.change_answer: Callable[[str, dict[str, Any]], dict[str, Any]] = lambda _, answer: answer

    async def handle(self, request: ApiRequest) -> bytes:
        self.operations.append(request.operation)
        answer = await perform(
            self.database, request.operation, request.account, request.region, request.parameters
        )
        return json.dumps(self.change_answer(request.operation, json.loads(answer))).encode()

    async def load(self, path: Path) -> None:
        await InitialLoader(self.handle, TrioClock(), REGION).load(read_initial([path], Given({})).tables)

    async def count(self, table: str, region: str = REGION) -> int:
        scanned = await perform(self.database, "Scan", "000000000000", region, {"TableName": table})
        count: int = json.loads(scanned)["Count"]
        return count


def creation(name: str) -> dict[str, Any]:
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "k", "AttributeType": "N"}],
        "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }


def items(count: int) -> list[dict[str, Any]]:
    return [{"k": {"N": str(number)}} for number in range(count)]


def write(path: Path, tree: Any) -> Path:
    path.write_text(json.dumps(tree))
    return path


async def test_tables_are_created_with_all_their_items(tmp_path: Path) -> None:
    service = Service()
    tree = {"tables": [creation("full"), creation("empty")], "items": {"full": items(51)}}
    await service.load(write(tmp_path / "a.json", tree))
    assert await service.count("full") == 51
    assert await service.count("empty") == 0
    assert service.operations.count("BatchWriteItem") == 3


async def test_two_tables_can_share_a_list_of_items() -> None:
    """In a file of YAML this is an alias."""
    service, shared = Service(), items(3)
    tree = {"tables": [creation("left"), creation("right")], "items": {"left": shared, "right": shared}}
    await InitialLoader(service.handle, TrioClock(), REGION).load(read_initial([tree], Given({})).tables)
    assert [await service.count(name) for name in ("left", "right")] == [3, 3]


async def test_a_file_may_be_one_create_table_request(tmp_path: Path) -> None:
    service = Service()
    await service.load(write(tmp_path / "table.json", creation("one")))
    assert await service.count("one") == 0


async def test_an_initial_table_can_have_tags_a_stream_and_a_time_to_live(tmp_path: Path) -> None:
    service = Service()
    table = {
        **creation("settings"),
        "Tags": [{"Key": "k", "Value": "v"}],
        "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "k"},
    }
    await service.load(write(tmp_path / "a.json", {"tables": [table]}))
    made = await service.database.tables.describe(TableAddress("000000000000", REGION, "settings"))
    assert (made.spec.tags, made.spec.stream_view, made.spec.time_to_live) == (
        (Tag("k", "v"),),
        "NEW_IMAGE",
        "k",
    )


async def test_all_json_files_of_a_directory_are_read(tmp_path: Path) -> None:
    service = Service()
    write(tmp_path / "1-items.json", {"items": {"apart": items(2)}})
    write(tmp_path / "2-tables.json", {"tables": [creation("apart")]})
    write(tmp_path / "3-more.json", {"items": {"apart": [{"k": {"N": "7"}}]}})
    (tmp_path / "README.md").write_text("not read")
    await service.load(tmp_path)
    assert await service.count("apart") == 3


async def test_an_existing_table_is_not_changed(tmp_path: Path) -> None:
    service = Service()
    path = write(tmp_path / "a.json", {"tables": [creation("kept")], "items": {"kept": items(3)}})
    await service.load(path)
    key = {"TableName": "kept", "Key": {"k": {"N": "1"}}}
    await perform(service.database, "DeleteItem", "000000000000", REGION, key)
    await service.load(path)
    assert await service.count("kept") == 2


async def test_unprocessed_items_are_written_again(tmp_path: Path, autojump_clock: object) -> None:
    service = Service()
    refused = [{"PutRequest": {"Item": item}} for item in items(2)]

    def refuse_once(operation: str, answer: dict[str, Any]) -> dict[str, Any]:
        if operation == "BatchWriteItem" and service.operations.count(operation) == 1:
            answer["UnprocessedItems"] = {"slow": refused}
        return answer

    service.change_answer = refuse_once
    path = write(tmp_path / "a.json", {"tables": [creation("slow")], "items": {"slow": items(5)}})
    await service.load(path)
    assert service.operations.count("BatchWriteItem") == 2


@pytest.mark.slow
async def test_waiting_for_an_active_table_has_a_limit(tmp_path: Path, autojump_clock: object) -> None:
    service = Service()

    def stay(operation: str, answer: dict[str, Any]) -> dict[str, Any]:
        if operation == "DescribeTable":
            answer["Table"]["TableStatus"] = "CREATING"
        return answer

    service.change_answer = stay
    began = trio.current_time()
    with pytest.raises(ValueError, match="table never did not become ACTIVE"):
        await service.load(write(tmp_path / "a.json", creation("never")))
    assert initial.TABLE_WAIT_S <= trio.current_time() - began < initial.TABLE_WAIT_S + 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("tree", "reason"),
    [
        ([], "{path}:1: this is not an object"),
        ({"tabels": [], "table": []}, "{path}:1: " + UNKNOWN),
        ({"tables": [], "table": []}, "{path}:1: " + NO_REQUEST),
        ({}, "{path}:1: " + UNKNOWN),
        ({"tables": {}}, '{path}:1: "tables" is not a list of CreateTable requests'),
        ({"items": []}, '{path}:1: "items" must map table names to lists of items'),
        ({"tables": [{}]}, '{path}:1: a CreateTable request in "tables" has no TableName'),
        ({"tables": [creation("a")] * 2}, "{path}:1: table a is already in {path}:1"),
        ({"items": {"a": []}}, "{path}:1: items for table a, which is not declared"),
        ({"items": {"a": [1]}}, "{path}:1: the items of table a are not a list of objects"),
    ],
)
def test_the_error_of_an_invalid_file_is_one_line_that_names_it(
    tmp_path: Path, tree: Any, reason: str
) -> None:
    path = write(tmp_path / "wrong.json", tree)
    with pytest.raises(ValueError) as refusal:
        read_initial([path], Given({}))
    assert str(refusal.value) == reason.format(path=path)


def test_a_file_must_be_json(tmp_path: Path) -> None:
    path = tmp_path / "wrong.json"
    path.write_text("{")
    with pytest.raises(ValueError, match=r"wrong\.json:1: this is not JSON: ") as refusal:
        read_initial([path], Given({}))
    assert "\n" not in str(refusal.value)
    with pytest.raises(ValueError, match=r"absent\.json: No such file"):
        read_initial([tmp_path / "absent.json"], Given({}))


def test_a_directory_must_have_a_json_file(tmp_path: Path) -> None:
    with pytest.raises(
        ValueError, match=r"no file \.json, \.yaml, \.yml, \.template, \.tf in this directory"
    ):
        read_initial([tmp_path], Given({}))


@pytest.mark.parametrize(
    ("tree", "reason"),
    [
        ({"TableName": "a"}, "table a: ValidationException: "),
        (
            {**creation("abc"), "TimeToLiveSpecification": {"Enabled": True}},
            "table abc: ValidationException: ",
        ),
        (
            {"tables": [creation("abc")], "items": {"abc": [{"k": {"S": "1"}}]}},
            "table abc: ValidationException: ",
        ),
        (
            {"tables": [creation("abc")], "items": {"abc": [{"k": 1}]}},
            "table abc: SerializationException: ",
        ),
    ],
)
async def test_errors_of_operations_are_passed_on(tmp_path: Path, tree: Any, reason: str) -> None:
    with pytest.raises(ValueError) as refusal:
        await Service().load(write(tmp_path / "wrong.json", tree))
    assert str(refusal.value).startswith(f"{tmp_path / 'wrong.json'}:1: {reason}")
    assert "\n" not in str(refusal.value)
