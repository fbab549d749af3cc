"""A request belongs to the caller that has caused it, also in a thread that serves several callers."""

import asyncio
import queue
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial

import anyio
import pytest
from anyio.from_thread import start_blocking_portal

from testing.simulation.support import add, fails, passes, plan_in, read
from trinamo.testing.simulation.virtual import SimulationStopped


async def blocking(work):
    work()


async def in_task(work):
    await asyncio.create_task(asyncio.to_thread(work))


@contextmanager
def portal(hand_over, backend="asyncio"):
    with start_blocking_portal(backend) as opened:
        yield partial(opened.call, hand_over)


@contextmanager
def pool_before_portal():
    with portal(blocking) as call, ThreadPoolExecutor(2) as pool:
        yield lambda work: pool.submit(call, work).result()


@contextmanager
def web_client():
    from fastapi import FastAPI
    from fastapi.testclient import TestClient

    app, works = FastAPI(), []
    app.middleware("http")(lambda request, following: following(request))

    @app.post("/{number}")
    def handle(number: int):
        works[number]()

    def call(work):
        works.append(work)
        client.post(f"/{len(works) - 1}").raise_for_status()

    with TestClient(app) as client:
        yield call


HOSTS = {
    "loop": partial(portal, blocking),
    "task": partial(portal, in_task),
    "worker": partial(portal, anyio.to_thread.run_sync),
    "trio": partial(portal, anyio.to_thread.run_sync, "trio"),
    "pool": pool_before_portal,
    "web": pytest.param(web_client, marks=[pytest.mark.slow, pytest.mark.filterwarnings("ignore")]),
}
hosts = pytest.mark.parametrize("host", HOSTS.values(), ids=HOSTS.keys())


@pytest.mark.slow
@hosts
def test_a_request_in_a_shared_thread_gets_faults(host):
    def test(sim):
        with host() as call:
            call(partial(read, "counter"))
            sim.together(lambda: call(partial(read, "counter")), lambda: call(add))
        assert read("counter")["n"] == 1

    assert plan_in(fails(test, faults=["lost_answer"])) == "B1:lost_answer"


@pytest.mark.slow
@hosts
def test_a_kill_ends_only_the_work_of_its_caller(host):
    kills = []

    def test(sim):
        ended = []

        def work(name):
            add(name)
            ended.append(name)

        with host() as call:
            callers = sim.together(*(partial(call, partial(work, name)) for name in "AB"))
            call(partial(work, "test"))
        assert sorted(ended) == [*(each.name for each in callers if not each.killed), "test"]
        kills.extend(each.name for each in callers if each.killed)

    passes(test, faults=["kill"], runs=7)
    assert set(kills) == (set() if host is HOSTS["trio"] else {"A", "B"})


@pytest.mark.slow
def test_a_kill_cancels_a_waiting_task_in_a_shared_loop():
    def test(sim):
        woken = []

        async def later():
            await asyncio.sleep(10)
            woken.append(True)

        with start_blocking_portal() as opened:
            [caller] = sim.together(lambda: (opened.start_task_soon(later), add()))
            opened.call(asyncio.sleep, 20)
        assert woken == ([] if caller.killed else [True])

    assert "kill" in passes(test, faults=["kill"], runs=4).partition("not tried")[0]


@contextmanager
def queue_worker():
    jobs = queue.Queue()

    def serve():
        for job in iter(jobs.get, None):
            job()
            jobs.task_done()

    threading.Thread(target=serve).start()
    yield lambda job: (jobs.put(job), jobs.join())
    jobs.put(None)


@pytest.mark.slow
def test_a_request_without_a_caller_is_named():
    def test(sim):
        with queue_worker() as call:
            sim.together(lambda: call(add), lambda: read("counter"))

    summary = passes(test, runs=2)
    assert "UpdateItem at tests/testing/simulation/support.py" in summary
    assert "belongs to no caller" in summary


def test_the_requests_of_the_test_itself_need_no_caller():
    assert "belongs to no caller" not in passes(lambda sim: (add(), sim.together(int), add()), runs=1)


@pytest.mark.slow
def test_a_test_fails_if_no_request_has_a_caller():
    def test(sim):
        with queue_worker() as call:
            sim.together(lambda: call(add))

    assert "no request during sim.together belongs to a caller" in fails(test, SimulationStopped)
