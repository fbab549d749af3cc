"""Sources of credentials that are slow or fail. Every connection leads to a mock in memory."""

import asyncio
import contextlib
import json
import re

import anyio
import pytest
import trio

from client.aws.test_signing import in_iso
from trinamo.client import NoCredentials, SystemEnvironment, connect

HOUR_S = 3_600


class Cloud(SystemEnvironment):
    """DynamoDB, and the endpoints of a container and an instance."""

    def __init__(self):
        super().__init__()
        self.now = 1_800_000_000
        self.fetches = self.token_requests = self.dropped_tokens = self.connections = 0
        self.is_down = self.needs_token = False
        self.signers, self.rejected = [], set()
        self.delay = anyio.lowlevel.checkpoint

    def wall(self):
        return self.now

    async def connect(self, host, port, tls=False):
        self.connections += 1
        return Connection(self)

    async def respond(self, request):
        if request.startswith("POST"):
            self.signers.append(re.search(r"Credential=(\w+)", request)[1])
            is_rejected = self.signers[-1] in self.rejected
            return (400, '{"__type": "ExpiredTokenException"}') if is_rejected else (200, "{}")
        if request.startswith("PUT"):
            self.token_requests += 1
            if self.token_requests <= self.dropped_tokens:
                await anyio.sleep_forever()
            return 200, "the-token"
        if self.needs_token and "the-token" not in request:
            return 401, ""
        if "/security-credentials/ " in request:
            return 200, "the-role"
        self.fetches += 1
        await self.delay()
        keys = {"AccessKeyId": f"KEY{self.fetches}", "SecretAccessKey": "s"}
        return 500 if self.is_down else 200, json.dumps({**keys, "Expiration": in_iso(self.now + HOUR_S)})


class Connection:
    def __init__(self, cloud):
        self.cloud = cloud

    async def send(self, request):
        self.request = request.decode()

    async def receive(self, _):
        status, text = await self.cloud.respond(self.request)
        return f"HTTP/1.1 {status} -\r\ncontent-length: {len(text)}\r\n\r\n{text}".encode()

    async def aclose(self):
        self.cloud.connections -= 1


@pytest.fixture
def cloud(monkeypatch, _environment):
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", "http://127.0.0.1:1")
    monkeypatch.setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", "http://127.0.0.1:1/keys")
    return Cloud()


@pytest.fixture
def instance(cloud, monkeypatch):
    monkeypatch.delenv("AWS_CONTAINER_CREDENTIALS_FULL_URI")
    monkeypatch.delenv("AWS_EC2_METADATA_DISABLED")
    return cloud


def client_of(cloud):
    return connect("aws://eu-west-1", environment=cloud)


async def call_together(db):
    async with anyio.create_task_group() as tasks:
        for _ in range(4):
            tasks.start_soon(db.list_tables)


async def cancel_during_the_fetch(cloud, db):
    """Return the event that lets this fetch go on. Later fetches do not wait."""
    resume = anyio.Event()

    async def delay():
        cloud.delay = anyio.lowlevel.checkpoint
        scope.cancel()
        await resume.wait()

    cloud.delay = delay
    with anyio.CancelScope() as scope:
        await db.list_tables()
    assert scope.cancelled_caught
    return resume


async def test_expired_credentials_stay_in_use_until_their_source_recovers(cloud, autojump_clock, caplog):
    async with client_of(cloud) as db:
        await db.list_tables()
        cloud.is_down = True
        for seconds in (2 * HOUR_S, 29):
            cloud.now += seconds
            await call_together(db)
        assert caplog.text.count("the old ones stay in use") == 1
        cloud.is_down = False
        cloud.now += 1
        await call_together(db)  # only one call waits for this fetch
    assert cloud.signers == ["KEY1"] * 12 + ["KEY5"]


async def test_after_an_idle_time_no_call_uses_expired_credentials(cloud, autojump_clock):
    async with client_of(cloud) as db:
        await db.list_tables()
        cloud.now += 2 * HOUR_S
        await call_together(db)
    assert cloud.signers == ["KEY1"] + ["KEY2"] * 4


async def test_rejected_credentials_raise_the_failure_of_their_source(cloud, autojump_clock):
    async with client_of(cloud) as db:
        await db.list_tables()
        cloud.now += 2 * HOUR_S
        cloud.is_down, cloud.rejected = True, {"KEY1"}
        for _ in range(2):
            with pytest.raises(NoCredentials, match="status 500"):
                await db.list_tables()
        cloud.is_down = False
        assert await db.list_tables() == {}


def test_waiting_calls_share_a_failed_fetch_but_not_its_error(instance):
    async def main():
        async with client_of(instance) as db:
            calls = [db.table(name).get({"id": "7"}) for name in ("rooms", "guests")]
            return await asyncio.gather(*calls, return_exceptions=True)

    instance.is_down = True
    errors = [(type(error), error.table) for error in asyncio.run(main())]
    assert errors == [(NoCredentials, "rooms"), (NoCredentials, "guests")]
    assert instance.fetches == 1


@pytest.mark.parametrize("backend", ["trio", "asyncio"])
def test_a_fetch_outlives_its_call_but_not_its_client(cloud, backend):
    async def main():
        async with client_of(cloud) as db:
            resume = await cancel_during_the_fetch(cloud, db)
            resume.set()
            await db.list_tables()
        assert cloud.signers == ["KEY1"]
        async with client_of(cloud) as db:
            await cancel_during_the_fetch(cloud, db)
        assert cloud.connections == 0

    anyio.run(main, backend=backend)


def test_a_client_with_a_running_fetch_can_be_closed_in_another_task(cloud):
    with asyncio.Runner() as runner:
        stack = contextlib.AsyncExitStack()
        db = runner.run(stack.enter_async_context(client_of(cloud)))
        runner.run(cancel_during_the_fetch(cloud, db))
        runner.run(stack.aclose())
        assert not asyncio.all_tasks(runner.get_loop())


@pytest.mark.parametrize("timeout_s", [2, HOUR_S])
async def test_an_abandoned_fetch_that_hangs_fails_no_later_call(
    instance, autojump_clock, monkeypatch, timeout_s
):
    monkeypatch.setenv("AWS_METADATA_SERVICE_TIMEOUT", str(timeout_s))
    async with client_of(instance) as db:
        await cancel_during_the_fetch(instance, db)
        with trio.fail_after(61):
            await db.list_tables()
    assert instance.signers == ["KEY2"]


async def test_a_failure_that_no_call_waits_for_is_logged(instance, autojump_clock, caplog):
    async with client_of(instance) as db:
        await cancel_during_the_fetch(instance, db)
        await trio.sleep(3)
    assert "cannot fetch AWS credentials" in caplog.text


@pytest.mark.parametrize(("needs_token", "token_requests"), [(False, 1), (True, 5)])
async def test_a_token_that_timed_out_is_requested_again_only_if_imdsv1_fails(
    instance, autojump_clock, monkeypatch, needs_token, token_requests
):
    monkeypatch.setenv("AWS_METADATA_SERVICE_NUM_ATTEMPTS", "5")
    instance.needs_token, instance.dropped_tokens = needs_token, 4
    async with client_of(instance) as db:
        await db.list_tables()
    assert instance.token_requests == token_requests
