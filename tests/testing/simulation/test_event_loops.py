"""A caller gets an event loop, as the main thread of Lambda does."""

import asyncio
import gc
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest

from testing.simulation.support import passes, read
from trinamo.testing.patches.event_loops import LOOPS_PER_COLLECTION

pytestmark = pytest.mark.slow


def test_a_loop_stays_open_until_nobody_has_it():
    loops = []

    def handler():
        loops.append(asyncio.get_event_loop())
        assert asyncio.get_event_loop() is loops[-1]
        loops[-1].run_until_complete(asyncio.to_thread(read, "a"))

    passes(lambda sim: sim.together(handler, handler), faults=["hold"], runs=3)
    assert len(set(loops)) == len(loops) >= 6
    assert loops[0].run_until_complete(asyncio.sleep(0, "open")) == "open"
    last = weakref.ref(loops[-1])  # an import in the first run makes simulate freeze the heap again
    loops.clear()
    gc.collect()  # a ResourceWarning would fail the test
    assert last() is None


def test_there_is_no_loop_in_a_worker_or_after_asyncio_run():
    def handler():
        read("a")
        with ThreadPoolExecutor() as pool:
            assert isinstance(pool.submit(asyncio.get_event_loop).exception(), RuntimeError)
        asyncio.run(asyncio.sleep(0))
        with pytest.raises(RuntimeError, match="no current event loop"):
            asyncio.get_event_loop()

    passes(lambda sim: sim.together(handler), runs=1)


def test_unused_loops_do_not_pile_up():
    loops = weakref.WeakSet()

    def test(sim):
        sim.together(lambda: read("a"))
        for _ in range(LOOPS_PER_COLLECTION):
            sim.together(*[lambda: loops.add(asyncio.get_event_loop())] * 2)
        assert len(loops) < 1.5 * LOOPS_PER_COLLECTION

    passes(test, runs=1)
