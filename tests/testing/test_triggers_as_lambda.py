"""Triggers treat filters, throttles, timeouts and large events as Lambda does."""

import contextlib
import time
from collections.abc import AsyncIterator
from typing import Any

import orjson
import pytest
import trio
import trio.testing
from structlog.testing import capture_logs

import trinamo.testing
from node.web_server import answering, response
from testing.test_triggers import Recorder, ids, put, table
from trinamo.server.triggers.functions import FunctionFailed, NotInvoked, url_function
from trinamo.testing import TrioCluster


@contextlib.asynccontextmanager
async def with_orders() -> AsyncIterator[TrioCluster]:
    async with trinamo.testing.cluster() as cluster:
        await cluster.request("CreateTable", table())
        yield cluster


def with_header(status: str, header: str, body: bytes = b"{}") -> bytes:
    return response(body, f"{status}\r\n{header}")


async def test_a_filter_selects_the_deletes_of_time_to_live() -> None:
    async with with_orders() as cluster:
        specification = {"Enabled": True, "AttributeName": "ends"}
        await cluster.request(
            "UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": specification}
        )
        recorder = Recorder()
        trigger = await cluster.trigger("orders", recorder, filters=[{"userIdentity": {"type": ["Service"]}}])
        await put(cluster, "cancelled")
        await cluster.request("DeleteItem", {"TableName": "orders", "Key": {"id": {"S": "cancelled"}}})
        await put(cluster, "lapsed", ends={"N": str(int(time.time()) + 60)})
        await cluster.clock.advance(3600)
        await trigger.caught_up()
        assert recorder.taken == ["lapsed"]
        assert trigger.show()["filtered"] == 3


@pytest.mark.slow
async def test_an_event_is_at_most_6_mb_of_json() -> None:
    async with with_orders() as cluster:
        await put(cluster, *"abcd", text={"S": "\x01" * 300_000})  # six bytes each in JSON
        recorder = Recorder()
        await (await cluster.trigger("orders", recorder, batching_window=0.1)).caught_up()
        assert recorder.calls == [["a", "b", "c"], ["d"]]
        assert len(orjson.dumps(recorder.events[0])) <= 6 << 20


@pytest.mark.slow
async def test_a_retry_gets_the_event_unchanged() -> None:
    seen = []

    async def consuming(event: dict[str, Any]) -> None:
        seen.append(event["Records"][0]["dynamodb"]["NewImage"].pop("id", None))
        if len(seen) == 1:
            raise ValueError("once")

    async with with_orders() as cluster:
        await put(cluster, "a")
        await (await cluster.trigger("orders", consuming)).caught_up()
    assert seen == [{"S": "a"}] * 2


@pytest.mark.slow
async def test_records_before_a_reported_failure_count_as_processed() -> None:
    async def failing_at_c(event: dict[str, Any]) -> dict[str, Any]:
        failed = [record for record in event["Records"] if ids([record]) == ["c"]]
        return {
            "batchItemFailures": [{"itemIdentifier": each["dynamodb"]["SequenceNumber"]} for each in failed]
        }

    async with with_orders() as cluster:
        await put(cluster, *"abc")
        with capture_logs() as logs:
            trigger = await cluster.trigger("orders", failing_at_c, report_failures=True, retries=0)
            await trigger.caught_up(allow_discards=True)
        assert (trigger.statistics.records, trigger.statistics.discarded) == (2, 1)
    [warning] = [each for each in logs if each["log_level"] == "warning"]
    assert (warning["event"], warning["records"]) == ("trigger discarded records", 1)


@pytest.mark.slow
async def test_throttles_use_up_no_retries_and_split_no_batch(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("trinamo.server.triggers.invoker.RETRY_MIN_S", 0.0001)
    async with with_orders() as cluster, answering(response(b"", "429 Too Many Requests")) as url:
        await put(cluster, *"ab")
        with capture_logs() as logs:
            trigger = await cluster.trigger("orders", url, retries=0, bisect_on_error=True)
            with pytest.raises(NotInvoked, match="429"):
                await trigger.caught_up()
        cluster.remove_trigger(trigger)
        assert trigger.statistics.discarded == 0
        assert trigger.statistics.not_invoked == trigger.statistics.calls > 3
    assert {each["records"] for each in logs if each["event"] == "trigger's function failed"} == {2}
    assert [each["event"] for each in logs if each["log_level"] == "warning"] == ["trigger keeps failing"]


@pytest.mark.slow
async def test_records_that_were_trimmed_before_they_were_read_leave_a_trace() -> None:
    async with with_orders() as cluster:
        first = await cluster.trigger("orders", Recorder(), name="audit")
        await put(cluster, "read")
        await first.caught_up()
        cluster.remove_trigger(first)
        await put(cluster, "missed", "missed too")
        await cluster.clock.advance(3 * 86_400)
        await put(cluster, "late")
        recorder = Recorder()
        again = await cluster.trigger("orders", recorder, name="audit")
        await again.caught_up()
        assert recorder.taken == ["late"]
        assert again.show()["gaps"] == 1


@pytest.mark.slow
async def test_a_trigger_gets_a_change_before_the_clock_jumps_beyond_its_retention():
    async with with_orders() as cluster:
        recorder = Recorder()
        trigger = await cluster.trigger("orders", recorder)
        await trigger.caught_up()
        await put(cluster, "just before")
        await cluster.clock.advance("3d")
        await trigger.caught_up()
        assert (recorder.taken, trigger.show()["gaps"]) == (["just before"], 0)


@pytest.mark.slow
async def test_records_that_were_trimmed_after_they_were_read_are_no_gap() -> None:
    async with with_orders() as cluster:
        recorder = Recorder()
        trigger = await cluster.trigger("orders", recorder)
        for name in ("first", "second"):
            await put(cluster, name)
            await trigger.caught_up()
            await cluster.clock.advance("3d")
        await trigger.caught_up()
        assert (recorder.taken, trigger.show()["gaps"]) == (["first", "second"], 0)


@pytest.mark.parametrize(
    ("answer", "kind", "reason"),
    [
        (response(b"Task timed out after 30.00 seconds"), FunctionFailed, "timed out after 30.00"),
        (response(b'"Task timed out after 6.00 seconds"'), FunctionFailed, "timed out after 6.00"),
        (with_header("200 OK", "X-Amz-Function-Error: Unhandled"), FunctionFailed, "Unhandled"),
        (response(b'{"errorMessage": "exit 1"}', "502 Bad Gateway"), FunctionFailed, "Error: exit 1"),
        (with_header("413 Large", "x-amzn-ErrorType: RequestTooLargeException"), FunctionFailed, "413"),
        (response(b"", "429 Too Many Requests"), NotInvoked, "429"),
        (with_header("409 Conflict", "x-amzn-ErrorType: ResourceConflictException"), NotInvoked, "Conflict"),
    ],
    ids=range(7),
)
async def test_errors_of_the_function_differ_from_those_of_lambda(
    answer: bytes, kind: type, reason: str
) -> None:
    async with answering(answer) as url:
        with pytest.raises(FunctionFailed, match=reason) as caught:
            await url_function(url)({"Records": []}, "id")
    assert type(caught.value) is kind


async def test_a_refused_connection_is_no_invocation() -> None:
    with trio.socket.socket() as unused:
        await unused.bind(("127.0.0.1", 0))
        with pytest.raises(NotInvoked):
            await url_function(f"http://127.0.0.1:{unused.getsockname()[1]}/")({"Records": []}, "id")


async def test_the_emulator_gets_one_call_at_a_time() -> None:
    in_progress, most = set(), []

    async def serve(stream: trio.SocketStream) -> None:
        async with stream:
            in_progress.add(stream)
            await stream.receive_some()
            await trio.testing.wait_all_tasks_blocked()
            most.append(len(in_progress))
            in_progress.remove(stream)
            await stream.send_all(response(b"null"))

    (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
    port = listener.socket.getsockname()[1]
    function = url_function(f"http://127.0.0.1:{port}/2015-03-31/functions/function/invocations")
    async with trio.open_nursery() as serving:
        serving.start_soon(trio.serve_listeners, serve, [listener])
        async with trio.open_nursery() as shards:
            for _ in range(3):
                shards.start_soon(function, {"Records": []}, "id")
        serving.cancel_scope.cancel()
    assert most == [1, 1, 1]
