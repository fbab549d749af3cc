"""Bugs in transactions. Each breaks one rule of docs/design/transactions.md."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.cluster.transaction_coordinator import TransactionCoordinator
from trinamo.gateway.transaction_conflicts import TransactionConflicts
from trinamo.partition.evaluation.transactions import execute, finish
from trinamo.partition.evaluation.writes import write
from trinamo.supervisor.transaction_recovery import TransactionRecovery

UNDECIDED = {"prepared": 4, "committed": False, "after": 1}
COMMITTED = {"prepared": 4, "committed": True, "after": 2}

BUGS = (
    Bug(
        "a held item cancels the repetition of a committed transaction",
        TransactionConflicts.is_repeated,
        old="if record is None:",
        new="if True:",
        scenario=whole_cluster("conflicts"),
        reason="was committed, and its repetition got",
    ),
    Bug(
        "the cleanup removes a record that still has locks",
        TransactionCoordinator.remove_finished,
        old="record.transaction in locking[at]",
        new="False",
        # About one seed in five advances the clock while such locks exist.
        scenario=whole_cluster(
            "funds", seeds=60, partitions=4, chaos_s=6.0, faults=("crash at failpoint", "quick restart")
        ),
        reason="which the ledger committed and has forgotten",
    ),
    Bug(
        "a write of a single item ignores locks",
        write,
        old="evaluation.is_locked(each.key)",
        new="False",
        scenario=Directed(
            "cluster.test_transactions",
            "test_an_abandoned_transaction_is_finished_as_the_ledger_says",
            UNDECIDED,
        ),
        reason="assert .*TransactionConflictException",
    ),
    Bug(
        "a transaction is committed although a partition rejected it",
        TransactionCoordinator._commit,
        old="all(answer.accepted for",
        new="any(answer.accepted for",
        scenario=Directed("cluster.test_transactions", "test_all_items_are_written_or_none"),
        reason=r"assert not \w+\.committed",
    ),
    Bug(
        "a committed transaction writes nothing",
        finish,
        old="request.commit and lock.changes",
        new="False",
        scenario=whole_cluster("transact"),
        reason="lost append",
    ),
    Bug(
        "a commit skips the partitions of the upper half of the keys",
        finish,
        old="request.commit and lock.changes",
        new="request.commit and lock.changes and key[0] < 128",
        scenario=whole_cluster("bank"),
        reason="whose sum is not",
    ),
    Bug(
        "a transactional read has no second round",
        TransactionCoordinator.read,
        old="len(parts) > 1 and not conflicts",
        new="False",
        scenario=Directed(
            "cluster.test_transactions", "test_an_item_that_exists_for_a_moment_during_a_read_is_a_conflict"
        ),
        reason=r"assert await one.read\(\) == ",
    ),
    Bug(
        "the second round of a transactional read ignores locks",
        TransactionCoordinator.read,
        old="in answer.locked)",
        new="in answer.locked if not again)",
        scenario=Directed(
            "cluster.test_between_two_steps",
            "test_a_read_conflicts_with_a_transaction_that_is_half_finished_between_its_rounds",
        ),
        reason=r"assert await one.read\(\) == ",
    ),
    Bug(
        "a partition executes a repeated transaction again",
        execute,
        old="known is not None",
        new="False",
        scenario=Directed(
            "cluster.test_transactions",
            "test_a_late_copy_of_a_request_does_not_perform_a_transaction_that_was_refused",
        ),
        reason=r"assert \(late.accepted, late.repeated\)",
    ),
    Bug(
        "a repeated token starts a new transaction",
        TransactionCoordinator._claim,
        old="earlier is None or await",
        new="True or await",
        scenario=Directed("cluster.test_transactions", "test_a_repeated_token_has_no_second_effect"),
        reason=r"assert \(again.committed, again.repeated\)",
    ),
    Bug(
        "a repeated finish removes the lock of the next transaction",
        finish,
        old="evaluation.pending.has(LOCK, key)",
        new="False",
        scenario=Directed(
            "cluster.test_between_two_steps", "test_a_repeated_abort_leaves_the_lock_of_the_next_transaction"
        ),
        reason=r"assert await one.values\(\) == ",
    ),
    Bug(
        "the record of a committed transaction is removed before it is finished",
        TransactionCoordinator._is_over,
        old="await self.finish(record, commit=True)",
        new="pass",
        scenario=Directed(
            "cluster.test_transactions",
            "test_a_committed_transaction_is_finished_although_one_of_its_tables_was_deleted",
        ),
        reason=r"assert \(await one.values\(\)\)",
    ),
    Bug(
        "recovery aborts a committed transaction",
        TransactionRecovery._finish,
        old="transaction, commit, committed_us)",
        new="transaction, False, committed_us)",
        scenario=Directed(
            "cluster.test_transactions",
            "test_an_abandoned_transaction_is_finished_as_the_ledger_says",
            COMMITTED,
        ),
        reason=r"assert await one.values\(\) == \[after\]",
    ),
    Bug(
        "recovery commits an undecided transaction",
        TransactionRecovery._finish,
        old="transaction, commit, committed_us)",
        new="transaction, True, committed_us)",
        scenario=Directed(
            "cluster.test_transactions",
            "test_an_abandoned_transaction_is_finished_as_the_ledger_says",
            UNDECIDED,
        ),
        reason=r"assert await one.values\(\) == \[after\]",
    ),
    Bug(
        "recovery commits a transaction because another one with its token is committed",
        TransactionRecovery._finish,
        old="record.transaction == transaction and ",
        new="",
        scenario=Directed(
            "cluster.test_transactions",
            "test_a_late_request_to_prepare_is_aborted_although_its_token_was_used_again",
        ),
        reason=r"assert await one.values\(\) == ",
    ),
)
