"""Deprecated names do what they did. Warnings are errors here, as in many projects, so none of them warns."""

import json
import random
from pathlib import Path
from typing import Any

import pytest
from trio.testing import MockClock

import trinamo.testing
from trinamo.client import OutcomeUnknown, Policy, SystemEnvironment, connect
from trinamo.client.environment import Dice, Rng
from trinamo.client.inprocess import InProcess
from trinamo.client.network.transport import Lost
from trinamo.faults import BadFault
from trinamo.model.errors import ApiError
from trinamo.testing.declared import requests
from trinamo.testing.inprocess import BadMapping, TrioCluster, cluster

TABLE: dict[str, Any] = {
    "TableName": "orders",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}


def test_a_policy_takes_its_random_numbers_by_their_old_name() -> None:
    policy: Any = Policy()
    assert Dice is Rng
    assert policy.pause(2, dice=random.Random(1)) == policy.pause(2, rng=random.Random(1)) > 0
    with pytest.raises(TypeError, match="both rng and its old name dice"):
        policy.pause(2, rng=random.Random(), dice=random.Random())


def test_attempts_have_their_old_names() -> None:
    attempts: Any = Policy(tries_max=3).begin("PutItem", {})
    lost = Lost("no answer")
    assert attempts.doubt is None
    assert attempts.failed(lost, dice=random.Random(1)) > 0
    assert attempts.doubt is lost
    attempts.doubt = None
    assert attempts.uncertain is None
    last = type(attempts)(Policy(tries_max=1), "GetItem", {}, doubt=lost)
    with pytest.raises(OutcomeUnknown):
        last.failed(Lost("again"), random.Random())


class Counted(random.Random):
    draws = 0

    def random(self) -> float:
        self.draws += 1
        return 0.0


class Assigning(SystemEnvironment):
    def __init__(self) -> None:
        super().__init__()
        self.dice = Counted()


class Overriding(SystemEnvironment):
    dice = Counted()


@pytest.mark.parametrize("kind", [Assigning, Overriding])
async def test_an_environment_gives_its_random_numbers_by_their_old_name(
    autojump_clock: MockClock, kind: Any
) -> None:
    environment = kind()
    async with cluster(nodes=1) as running, connect(running, environment=environment) as db:
        assert isinstance(running, InProcess)
        running.faults.throttle(count=2)
        await running.request("CreateTable", TABLE)
        await db.table("orders").put({"id": "a"})
    assert environment.dice.draws >= 1


async def test_a_cluster_and_its_trigger_have_their_old_names(autojump_clock: MockClock) -> None:
    events: list[Any] = []

    async def handler(event: Any) -> None:
        events.append(event)

    made: Any
    async with trinamo.testing.cluster(nodes=1) as made:
        kind: Any = TrioCluster
        again = kind(made._cluster, desk=made._dispatcher, door=made._listener, tcp_door=made._tcp_listener)
        assert (again.url, again.tcp_url) == (made.url, made.tcp_url)
        assert (await again.call("CreateTable", json.dumps(TABLE).encode()))[0] == 200
        trigger = await again.trigger("orders", handler)
        await trigger.wait_placed()
        await again.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": "a"}}})
        await trigger.caught_up()
        assert len(events) == 1
        assert await again.faults.ask({"verb": "throttle"}) == {"id": again.faults.show()[0]["id"]}


async def test_errors_are_caught_by_their_old_names(autojump_clock: MockClock) -> None:
    async with cluster(nodes=1) as running:
        with pytest.raises(ApiError, match="ResourceNotFoundException"):
            await running.request("DescribeTable", {"TableName": "orders"})
        with pytest.raises(BadFault):
            running.faults.throttle(probability=2)
        with pytest.raises(BadMapping):
            await running.trigger("orders", print, batch_size=0)


def test_an_error_gives_its_newer_text_the_old_way() -> None:
    error: Any = ApiError("ValidationException", "older", newer={"PutItem": "newer"})
    assert error.worded_newer_in == {"PutItem"}
    assert json.loads(error.body())["message"] == "older"
    assert json.loads(error.body(newer_wording=True))["message"] == "newer"


def test_declared_tables_are_read_the_old_way(tmp_path: Path) -> None:
    (tmp_path / "table.json").write_text(json.dumps(TABLE))
    assert list(requests(tmp_path / "table.json")) == list(requests(TABLE)) == [TABLE]
