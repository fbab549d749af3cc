"""The message of a start that gives up. It says what the start has waited for.

That is the nodes of the catalog that do not respond, a failed replica of the catalog, or the partitions without a leader.
"""

from collections.abc import Sequence

from trinamo.cluster import SYSTEM_PARTITION
from trinamo.node.node import LISTED_MAX, Node


def describe_failed_start(live: Sequence[Node], seconds: float) -> str:
    """Return one line for the user. A start waits for the first of the `live` nodes of its process."""
    not_ready = f"the cluster was not ready within {seconds:.0f} seconds"
    if not live:
        return f"{not_ready}: no node is running"
    node = live[0]
    if node.view.counters is not None and (leaderless := node.find_leaderless()):
        listed = ", ".join(map(str, leaderless[:LISTED_MAX]))
        return (
            f"{not_ready}: {node.id} waits for the leaders of {len(leaderless)} partitions, such as {listed}"
        )
    holders = node.view.topology.system.replicas
    silent = [each for each in holders if each != node.id and not node.host.hears(each)]
    parts = [f"{node.id} waits for the catalog, which is stored on {', '.join(holders)}"]
    if silent:
        parts.append(f"it gets no response from {', '.join(silent)}")
    for each in live:
        if (failure := each.host.failure(SYSTEM_PARTITION)) is not None:
            parts.append(f"on {each.id}: {failure}")
    if 2 * len(silent) < len(holders):
        return f"{not_ready}: {'; '.join(parts)}; the responding nodes have elected no leader"
    return f"no majority of the nodes responded within {seconds:.0f} seconds: {'; '.join(parts)}"
