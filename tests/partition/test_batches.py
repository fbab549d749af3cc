"""How many requests a leader evaluates before it serves others."""

from itertools import pairwise

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, node, running, spec
from trinamo.model.values.items import Item, encode_item
from trinamo.partition.evaluation.proposer import Proposer
from trinamo.partition.messages.requests import ExpressionText, ItemWrite, Write, WriteKind, WriteResults

pytestmark = pytest.mark.slow

KEY: Item = {"pk": {"S": "a"}}
ADD = ExpressionText("ADD n :v", None, encode_item({":v": {"N": "1"}}))


class Passes(trio.abc.Instrument):
    """Counts the passes of the event loop."""

    count = 0

    def before_io_wait(self, timeout):
        self.count += 1


@pytest.mark.parametrize(("length", "most"), [(10, 20), (300_000, 1)])
async def test_a_batch_of_updates_ends_when_much_was_read(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch, length: int, most: int
) -> None:
    evaluated: list[int] = []
    passes = Passes()
    begun_in: list[int] = []
    evaluate = Proposer.evaluate

    def counted(self, envelopes, *more):  # type: ignore[no-untyped-def]
        answers, left = evaluate(self, envelopes, *more)
        evaluated.append(len(envelopes) - len(left))
        begun_in.append(passes.count)
        return answers, left

    async with running() as cluster:
        first = node(cluster, "n1")
        table = await first.database.tables.create(HERE, spec())
        await first.database.tables.get(HERE)
        route = first.view.routes[table.table_id].record.partitions[0]
        large = encode_item({**KEY, "t": {"S": "x" * length}})
        put = ItemWrite(WriteKind.PUT, b"k", large, length)
        await first.router.call(route, Write(route.epoch, (put,)))
        monkeypatch.setattr(Proposer, "evaluate", counted)
        update = ItemWrite(WriteKind.UPDATE, b"k", encode_item(KEY), 0, None, ADD)
        results: list[WriteResults] = []

        async def send() -> None:
            results.append(await first.router.call(route, Write(route.epoch, (update,))))

        trio.lowlevel.add_instrument(passes)
        async with trio.open_nursery() as nursery:
            for _ in range(20):
                nursery.start_soon(send)
        assert all(result.results[0].error is None for result in results)
        assert sum(evaluated) == len(results) == 20
        assert max(evaluated) == most
        assert all(later - earlier > 2 for earlier, later in pairwise(begun_in)), (
            "others could wait for two batches"
        )
