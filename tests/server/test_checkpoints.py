"""Checkpoints of triggers: they only increase, and a shard is finished when that is stored."""

from functools import partial
from typing import Any

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import running, until
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.server.config import Mode
from trinamo.server.triggers.checkpoints import CHECKPOINT_TABLE, FINISHED, Checkpoints


class Service:
    """Takes requests, or fails as often as it is told."""

    def __init__(self, failures: int = 0, error: ApiError | None = None) -> None:
        self.failures = failures
        self.error = error or internal_server_error()
        self.requests: list[dict[str, Any]] = []

    async def ask(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        if operation == "Query":
            return {"Items": []}
        self.requests.append(parameters)
        if self.failures:
            self.failures -= 1
            raise self.error
        return {}


async def test_a_shard_is_finished_only_when_that_is_stored() -> None:
    service = Service(failures=2)
    checkpoints, seen = Checkpoints(service.ask), []

    async def pause() -> None:
        seen.append(await checkpoints.read("t", "shard"))

    await checkpoints.finish("t", "shard", pause)
    assert seen == [None, None]
    assert await checkpoints.read("t", "shard") == FINISHED
    assert len(service.requests) == 3


async def test_a_late_write_does_not_move_a_checkpoint_back() -> None:
    service = Service()
    await Checkpoints(service.ask).write("t", "shard", "100000000000000000007")
    [request] = service.requests
    assert request["ConditionExpression"] == "attribute_not_exists(#at) OR #at <= :at"
    assert request["ExpressionAttributeValues"] == {":at": {"S": "100000000000000000007"}}
    assert FINISHED > "1" * 21


async def test_a_stored_checkpoint_that_is_further_stays() -> None:
    unmet = ApiError("ConditionalCheckFailedException", "The conditional request failed")
    service = Service(failures=1, error=unmet)
    checkpoints = Checkpoints(service.ask)

    async def pause() -> None:
        raise AssertionError("nothing is left to be kept")

    await checkpoints.finish("t", "shard", pause)
    assert await checkpoints.read("t", "shard") == FINISHED


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_the_table_of_checkpoints_is_created_again(autojump_clock: MockClock, mode: Mode) -> None:
    async with running(mode=mode) as cluster:
        checkpoints = Checkpoints(cluster.ask)
        view = cluster.nodes[0].view
        with trio.fail_after(60):
            await checkpoints.finish("t", "first", partial(trio.sleep, 1))
        await cluster.ask("DeleteTable", {"TableName": CHECKPOINT_TABLE})
        await until(cluster, lambda: not view.tables)
        with trio.fail_after(60):
            await checkpoints.finish("t", "second", partial(trio.sleep, 1))
        assert await Checkpoints(cluster.ask).read("t", "second") == FINISHED
