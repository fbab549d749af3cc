"""`credentials=` with a function, or with botocore's credentials."""

import asyncio
import threading
import time
from types import SimpleNamespace

import anyio
import botocore.credentials
import pytest
import trio

from client.aws.test_credential_outages import HOUR_S, Cloud, call_together
from client.aws.test_signing import in_iso
from client.stage import everywhere
from trinamo.client import Credentials, NoCredentials, SystemEnvironment, connect, open_client

URL = "http://127.0.0.1:1"  # `Cloud` responds from memory


@pytest.mark.parametrize("kind", ["plain", "async", "returns a coroutine"])
async def test_a_function_is_called_once_for_each_expiry_or_rejection(kind):
    cloud, threads = Cloud(), []

    def plain():
        threads.append(threading.current_thread())
        return Credentials(f"KEY{len(threads)}", "s", expires=cloud.now + HOUR_S)

    async def later():
        return plain()

    function = {"plain": plain, "async": later}.get(kind, lambda *_: later())
    async with connect(URL, environment=cloud, credentials=function) as db:
        await call_together(db)
        cloud.now += HOUR_S
        await call_together(db)
        cloud.rejected = {"KEY2"}
        await db.list_tables()
    assert cloud.signers == ["KEY1"] * 4 + ["KEY2"] * 5 + ["KEY3"]
    assert (threading.current_thread() in threads) == (kind != "plain")


async def test_botocore_renews_its_credentials_outside_the_event_loop():
    cloud, threads = Cloud(), []
    cloud.now = int(time.time())

    def refresh():
        threads.append(threading.current_thread())
        return {
            "access_key": f"KEY{len(threads)}",
            "secret_key": "s",
            "token": "t",
            "expiry_time": in_iso(cloud.now + 500),
        }

    given = botocore.credentials.DeferredRefreshableCredentials(refresh, "own")
    async with connect(URL, environment=cloud, credentials=given) as db:
        for seconds in 0, 1, 300:
            cloud.now += seconds
            await db.list_tables()
    assert cloud.signers == ["KEY1", "KEY1", "KEY2"]
    assert threading.current_thread() not in threads


@pytest.mark.parametrize(
    "given",
    [
        SimpleNamespace(key="KEY", secret="s", token=None),
        botocore.credentials.Credentials("KEY", "s"),
        botocore.credentials.Credentials("KEY", "s").get_frozen_credentials(),
        lambda: botocore.credentials.Credentials("KEY", "s"),
    ],
)
async def test_fixed_keys_may_have_another_class(given):
    cloud = Cloud()
    async with connect(URL, environment=cloud, credentials=given) as db:
        await db.list_tables()
    assert cloud.signers == ["KEY"]


@pytest.mark.slow
@everywhere
async def test_renewed_credentials_reach_every_kind_of_target(stage):
    machine, now = SystemEnvironment(), time.time()
    keys = [Credentials("333333333333", "s"), Credentials("222222222222", "s", expires=now + 60)]
    async with connect(stage.target, credentials=keys.pop, environment=machine) as db:
        await db.table("rooms").create({"id": "S"})
        assert ":222222222222:" in (await db.table("rooms").describe())["TableArn"]
        machine.wall = lambda: now + 61
        assert not await db.table("rooms").exists()


async def test_a_call_in_another_event_loop_waits_for_the_running_renewal():
    cloud, is_waiting, fetches = Cloud(), threading.Event(), []

    def fetch():
        fetches.append(1)
        is_waiting.wait()
        return Credentials("KEY", "s")

    async def visit():
        call = asyncio.create_task(db.list_tables())
        for _ in range(20):
            await asyncio.sleep(0)
        is_waiting.set()
        await call

    async with connect(URL, environment=cloud, credentials=fetch) as db, trio.open_nursery() as tasks:
        tasks.start_soon(db.list_tables)
        await anyio.wait_all_tasks_blocked()
        await trio.to_thread.run_sync(asyncio.run, visit())
    assert (cloud.signers, fetches) == (["KEY", "KEY"], [1])


def test_a_renewal_in_a_paused_event_loop_blocks_no_other_loop():
    cloud, begun = Cloud(), asyncio.Event()

    async def fetch():
        if not begun.is_set():
            begun.set()
            await anyio.sleep_forever()
        return Credentials("KEY", "s")

    with asyncio.Runner() as runner:
        db = runner.run(open_client(URL, environment=cloud, credentials=fetch))
        paused = runner.get_loop().create_task(db.list_tables())
        runner.run(begun.wait())
        trio.run(db.list_tables, clock=trio.testing.MockClock(autojump_threshold=0))
        assert (cloud.signers, paused.done()) == (["KEY"], False)


def test_event_loops_share_the_credentials_of_a_profile(tmp_path, monkeypatch):
    cloud, file = Cloud(), tmp_path / "credentials"
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", str(file))
    keys = "[work]\naws_access_key_id = {}\naws_secret_access_key = s\n"
    file.write_text(keys.format("FIRST"))
    db = asyncio.run(open_client(URL, environment=cloud, profile="work"))
    asyncio.run(db.list_tables())
    file.write_text(keys.format("SECOND"))
    asyncio.run(db.list_tables())
    assert cloud.signers == ["FIRST", "FIRST"]


@pytest.mark.parametrize(
    ("given", "named"), [(("KEY", "hush"), "not tuple"), ("hush", "not str"), (lambda role: role, "'role'")]
)
async def test_a_value_that_cannot_work_is_named_when_the_client_opens(given, named):
    with pytest.raises(TypeError, match=named) as caught:
        await open_client(URL, credentials=given)
    assert "hush" not in str(caught.value)


@pytest.mark.parametrize(
    ("function", "named"),
    [
        (dict, "returned dict"),
        (lambda: {}["vault"], "KeyError: 'vault'"),
        (lambda: Credentials("KEY", None), "not a str"),
        (lambda: Credentials("KEY", "s", expires="noon"), "seconds since 1970"),
    ],
)
async def test_a_function_that_gives_no_credentials_is_named(function, named):
    async with connect(URL, environment=Cloud(), credentials=function) as db:
        with pytest.raises(NoCredentials, match=named):
            await db.list_tables()
