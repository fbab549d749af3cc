"""Bugs by which a table that takes a spare gets something of an earlier table."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.cluster.spares import Spares
from trinamo.cluster.transaction_coordinator import TransactionCoordinator
from trinamo.partition.evaluation.proposer import Proposer
from trinamo.partition.state.state_update import StateUpdate

BUGS = (
    Bug(
        "a spare keeps one item",
        StateUpdate.erase,
        old="in rows:",
        new="in list(rows)[1:]:",
        scenario=whole_cluster("resets"),
        reason="shows items of another table",
    ),
    Bug(
        "a token outlives the reset of its table",
        TransactionCoordinator._lacks_table,
        old="self._route(each, record.epoch_of(each)) is None",
        new="each not in tables_of",
        scenario=whole_cluster("resets"),
        reason="met the token of a table",
    ),
    Bug(
        "a write is evaluated behind the entry that erases its partition",
        Proposer.evaluate,
        old="message.epoch != evaluation.epoch",
        new="False",
        scenario=Directed("cluster.test_spares", "test_a_write_right_behind_the_erasure_is_rejected"),
        reason="WrongEpoch",
    ),
    Bug(
        "a spare is taken before it is empty",
        Spares.find,
        old=" and self.is_ready(spare)",
        new="",
        scenario=Directed("cluster.test_spares", "test_a_spare_is_not_taken_before_it_is_empty"),
        reason="isdisjoint",
    ),
    Bug(
        "a spare keeps the clock of its last table",
        StateUpdate.erase,
        old="self.timestamp = self._deleted = 0",
        new="pass",
        scenario=Directed("cluster.test_spares", "test_a_frozen_future_does_not_reach_the_next_table"),
        reason="timeline.issue",
    ),
)
