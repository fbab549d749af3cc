"""No work of a run reaches the endpoint that its client names, and ordinary work still does."""

import asyncio
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from functools import partial
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace

import anyio
import boto3
import pytest
from botocore.awsrequest import AWSResponse
from botocore.exceptions import ClientError

from testing.simulation.support import ITEMS, NOWHERE, add, passes, read
from trinamo.client import Credentials, connect
from trinamo.testing.simulation.older_threads import project_threads
from trinamo.testing.simulation.virtual import SimulationStopped, VirtualWorld

REQUESTS = {
    "dynamodb": lambda client: client.put_item(TableName="items", Item={"id": {"S": "a"}}),
    "s3": lambda client: client.delete_object(Bucket="files", Key="a"),
    "sqs": lambda client: client.send_message(QueueUrl=f"{client.meta.endpoint_url}/1/jobs", MessageBody="a"),
    "sns": lambda client: client.publish(TopicArn="arn:aws:sns:us-east-1:1:news", Message="a"),
}
SESSION = boto3.Session()
WAIT_S = 60


class Counting(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests += 1
        self.send_response_only(400)
        self.end_headers()
        self.wfile.write(b"<Error/>")

    def do_DELETE(self):
        self.do_POST()


class Endpoint(HTTPServer):
    requests = 0

    def sender(self, service="dynamodb"):
        client = SESSION.client(service, **NOWHERE | {"endpoint_url": f"http://127.0.0.1:{self.server_port}"})

        def send():
            with suppress(ClientError):
                REQUESTS[service](client)

        return send


@pytest.fixture
def endpoint():
    with Endpoint(("127.0.0.1", 0), Counting) as server:
        thread = threading.Thread(target=server.serve_forever, args=[0.01])
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.fixture
def older_loop():
    loop = asyncio.SelectorEventLoop()
    with ThreadPoolExecutor(1) as pool:
        loop.set_default_executor(pool)
        thread = threading.Thread(target=loop.run_forever)
        thread.start()
        yield loop
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
    loop.close()


async def in_loop(send):
    send()


async def in_pool(send):
    await asyncio.get_running_loop().run_in_executor(None, send)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("service", "way", "sender"),
    [
        *((each, in_loop, "caller A") for each in REQUESTS),
        ("dynamodb", in_pool, "caller A"),
        ("dynamodb", anyio.to_thread.run_sync, "caller A"),
        ("dynamodb", in_loop, "test"),
    ],
)
def test_a_task_on_an_older_loop_sends_nothing_after_its_run(endpoint, older_loop, service, way, sender):
    send, has_ended, futures = endpoint.sender(service), asyncio.Event(), []

    async def late():
        await has_ended.wait()
        await way(send)

    def start():
        futures.append(asyncio.run_coroutine_threadsafe(late(), older_loop))

    passes(lambda sim: start() if sender == "test" else sim.together(start), runs=1)
    older_loop.call_soon_threadsafe(has_ended.set)
    error = futures[0].exception(WAIT_S)
    assert endpoint.requests == 0
    assert f"simulated {sender}, but outside its run" in str(error)
    start()
    futures[-1].result(WAIT_S)
    assert endpoint.requests == 1


@pytest.fixture
def in_worker():
    """Runs jobs in a task that a caller has started, as an application does that starts its worker on first use."""
    loop, jobs, workers = asyncio.SelectorEventLoop(), asyncio.Queue(), []

    async def work():
        await (await jobs.get())

    def run(job):
        jobs.put_nowait(job)
        loop.run_until_complete(workers[0])

    passes(lambda sim: sim.together(lambda: workers.append(loop.create_task(work()))), runs=1, fixtures=False)
    yield run
    loop.close()


async def with_boto3(url):
    SESSION.client("dynamodb", **NOWHERE | {"endpoint_url": url}).create_table(**ITEMS)


async def with_aiobotocore(url):
    session = pytest.importorskip("aiobotocore.session").get_session()
    async with session.create_client("dynamodb", **NOWHERE | {"endpoint_url": url}) as client:
        await client.create_table(**ITEMS)


async def with_our_client(url):
    async with connect(url, credentials=Credentials("a", "b"), region="us-east-1") as client:
        await client.call("CreateTable", ITEMS)


@pytest.mark.slow
@pytest.mark.parametrize("create", [with_boto3, with_aiobotocore, with_our_client])
def test_the_worker_of_a_caller_serves_a_later_test_with_our_fixture(in_worker, dynamodb_url, create):
    in_worker(create(dynamodb_url))
    client = SESSION.client("dynamodb", **NOWHERE | {"endpoint_url": dynamodb_url})
    assert client.list_tables()["TableNames"] == ["items"]


@pytest.mark.parametrize("create", [with_boto3, with_aiobotocore, with_our_client])
def test_the_worker_of_a_caller_reaches_no_other_endpoint(in_worker, dynamodb_url, endpoint, create):
    with pytest.raises(RuntimeError, match="outside its run"):
        in_worker(create(f"http://127.0.0.1:{endpoint.server_port}"))
    assert endpoint.requests == 0


@pytest.mark.slow
def test_a_mock_answers_the_worker_of_a_caller(in_worker):
    client, answered = SESSION.client("sqs", **NOWHERE), []

    def answer_like_moto(request, **_):
        answered.append(request)
        return AWSResponse(request.url, 200, {}, SimpleNamespace(stream=lambda: [b"{}"]))

    client.meta.events.register("before-send", answer_like_moto)
    in_worker(in_loop(client.list_queues))
    assert len(answered) == 1


@pytest.mark.slow
def test_a_thread_that_its_run_could_not_end_sends_nothing(endpoint):
    passes(lambda sim: None, runs=1)
    send, threads, gate = endpoint.sender(), [], threading.Lock()
    block_in_c = gate.acquire  # from before the world's patches
    block_in_c()

    def stuck():
        threads.append(threading.current_thread())
        try:
            block_in_c()
        finally:
            send()

    with VirtualWorld(0, 2e9, turn_max_s=0.5) as world:
        world.spawn("A", stuck)
        with pytest.raises(SimulationStopped):
            world.run_ready()
    gate.release()
    threads[0].join(WAIT_S)
    assert endpoint.requests == 0


@pytest.mark.slow
def test_ordinary_code_reuses_the_runner_of_a_caller(endpoint):
    send, runner = endpoint.sender(), asyncio.Runner(loop_factory=asyncio.SelectorEventLoop)
    passes(lambda sim: sim.together(lambda: runner.run(in_loop(send))), runs=1)
    with runner:
        runner.run(in_loop(send))
    assert endpoint.requests == 1


@pytest.mark.slow
def test_a_run_has_its_own_workers_of_anyio():
    in_worker = partial(anyio.run, anyio.to_thread.run_sync)
    older = in_worker(threading.current_thread)

    def test(sim):
        first, second = sim.together(partial(in_worker, add), partial(in_worker, threading.current_thread))
        assert second.result is not older
        assert first.killed or read("counter")

    assert "the test has ended while" not in passes(test, faults=["kill"], runs=6)
    assert older not in project_threads()
    assert in_worker(int) == 0
