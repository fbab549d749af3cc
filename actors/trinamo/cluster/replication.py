"""Waits until one member of a global table has sent its writes to another."""

from trinamo.base import DeadlineExceeded
from trinamo.cluster.records import PartitionRecord, TableRecord
from trinamo.cluster.router import Router
from trinamo.cluster.tasks import for_each
from trinamo.partition.messages.indexes import WaitForIndex


def replication_waits(
    sender: TableRecord, receiver: str, *, unless_held: bool
) -> list[tuple[PartitionRecord, WaitForIndex]]:
    """Return the requests by which all partitions of a member confirm that the member `receiver` has their writes."""
    assert sender.member is not None
    name = sender.member.replication.synced_name(receiver, unless_held=unless_held)
    return [(route, WaitForIndex(route.epoch, route.end, name)) for route in sender.partitions]


async def wait_replicated(
    router: Router, sender: TableRecord, receiver: str, *, unless_held: bool = False
) -> None:
    """Return when `receiver` has all writes that `sender` has committed by now, or later ones of the same items.

    With `unless_held`, it need not have those that a fault holds back. Raises operating errors, also if that takes
    more than two seconds.
    """

    async def wait(call: tuple[PartitionRecord, WaitForIndex]) -> None:
        if router.answer_now(*call) is None and not (await router.call(*call)).in_time:
            raise DeadlineExceeded(f"{receiver} is missing writes from {sender.address.arn}")

    await for_each(replication_waits(sender, receiver, unless_held=unless_held), wait)
