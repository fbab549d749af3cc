"""The conflicts workload: the clients and rules of `transact`, in a cluster with `--transaction-conflicts`.

A request that meets a held item has no effect. A committed transaction that is repeated with its token is never canceled,
although others hold its items. After the faults, no item stays held, or `responds` would not return.
"""

from typing import ClassVar

from trinamo.selfcheck.simulator.workloads.transactions.transact import Transact


class Conflicts(Transact):
    """Lists of unique values, whose transactions are often repeated."""

    takes_turns: ClassVar = False
    transaction_conflicts: ClassVar = True
    replay_rate: ClassVar = 0.5
