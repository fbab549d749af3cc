"""Claims about reads that wait for a global index."""

from typing import Any

import pytest

from lsm.nodes import create, simulated
from trinamo.base import Index, PartitionId, Term
from trinamo.lsm import Store
from trinamo.model.values.items import encode_item
from trinamo.partition.messages.indexes import IndexCaughtUp
from trinamo.partition.reads.feed_progress import INDEX_WAIT_MAX_S, FeedProgress
from trinamo.partition.state.item_commands import PutItem
from trinamo.partition.state.settings import FeedConsumer, Settings, encode_settings
from trinamo.partition.state.settings_commands import ChangeSettings
from trinamo.partition.state.state_machine import StateMachine
from trinamo.partition.state.state_update import CommittedEntry


class Heard:
    """A reply to another node: it cannot tell whether it was answered before."""

    done = False

    def __init__(self) -> None:
        self.answers: list[Any] = []
        self.resolve = self.answers.append


@pytest.fixture
def progress() -> FeedProgress:
    store = Store.open(simulated())
    create(store, 1)
    state = StateMachine(store.keyspace(PartitionId(1)))
    feed_on = ChangeSettings(encode_settings(Settings((FeedConsumer("x", required=True),))))
    put = PutItem(b"k", 1, encode_item({}), 0)
    state.apply(
        [CommittedEntry(Index(1), Term(1), 1, [feed_on]), CommittedEntry(Index(2), Term(1), 2, [put])]
    ).commit()
    return FeedProgress(state, lambda: 0.0)


def test_a_read_that_waited_too_long_is_answered_once(progress: FeedProgress) -> None:
    heard: Any = Heard()
    progress.wait("x", heard, 0.0)
    for tick in range(5):
        progress.answer_overdue(INDEX_WAIT_MAX_S + tick)
    assert heard.answers == [IndexCaughtUp(False)]


def test_a_read_is_answered_once_when_the_index_has_caught_up(progress: FeedProgress) -> None:
    heard: Any = Heard()
    progress.wait("x", heard, 0.0)
    assert heard.answers == []
    progress.index_applied("x", 2)
    progress.index_applied("x", 3)
    progress.answer_overdue(1e9)
    assert heard.answers == [IndexCaughtUp(True)]
