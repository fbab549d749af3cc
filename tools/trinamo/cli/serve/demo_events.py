"""Describes crashes, elections, lost majorities and splits for the demo's terminal, by comparing statuses of the cluster."""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from trinamo.base import Tree

ELECTION_MAX_S: Final = 4.0  # a majority of replicas elects a leader sooner; the console has the same limit


class ClusterEvents:
    """Remembers what has been reported, so that each event gets one line."""

    def __init__(self) -> None:
        self._down: list[str] = []
        self._fired: set[str] = set()
        self._reported_leaders: dict[int, str | None] = {}
        self._last_leaders: dict[int, str | None] = {}
        self._leaderless_since: dict[int, float] = {}
        self._lacks_majority = False
        self._partitions: dict[tuple[int, str], set[int]] = {}

    def lines(self, status: Tree, faults: Sequence[Tree], now: float) -> list[str]:
        """Return the events since the last call. `status` and `faults` are those of the control API."""
        leaders = {each["id"]: each["leader"] for each in status["partitions"]}
        for partition, leader in leaders.items():
            if leader is not None:
                self._reported_leaders.setdefault(partition, leader)  # a partition's first leader is no event
        self._leaderless_since = {
            partition: self._leaderless_since.get(partition, now)
            for partition, leader in leaders.items()
            if leader is None
        }
        stuck = sum(now - since >= ELECTION_MAX_S for since in self._leaderless_since.values())
        is_electing = stuck < len(self._leaderless_since)
        lines = list(self._crashes(status, faults))
        # Partitions elect their leaders one by one. Waiting for the last one gives one line for all.
        if leaders == self._last_leaders and not is_electing:
            lines += self._majority(stuck)
            lines += self._elections(leaders)
        self._last_leaders = leaders
        return [*lines, *self._splits(status)]

    def _crashes(self, status: Tree, faults: Sequence[Tree]) -> Iterator[str]:
        down = [node["id"] for node in status["nodes"] if not node["alive"]]
        fired = [each for each in faults if each.get("crashed") in down or each["id"] in self._fired]
        steps = {each["crashed"]: each["step"] for each in fired if each["id"] not in self._fired}
        for node in down:
            if node not in self._down:
                yield f"{node} crashed at the step {steps[node]}" if node in steps else f"{node} crashed"
        for node in status["nodes"]:
            if node["alive"] and node["id"] in self._down:
                yield f"{node['id']} restarted"
        self._down, self._fired = down, {each["id"] for each in fired}

    def _majority(self, stuck: int) -> Iterator[str]:
        if stuck and not self._lacks_majority:
            remedy = f"restart {' and '.join(self._down)}" if self._down else "end the network faults"
            yield f"majority lost: a partition needs 2 of its 3 replicas, so {remedy} in the console"
        elif self._lacks_majority and not stuck:
            yield "every partition has a majority again"
        self._lacks_majority = stuck > 0

    def _elections(self, leaders: dict[int, str | None]) -> Iterator[str]:
        won = Counter(
            leader
            for partition, leader in leaders.items()
            if leader is not None and leader != self._reported_leaders[partition]
        )
        if won:
            shares = (f"{node} for {_partitions(number)}" for node, number in sorted(won.items()))
            yield f"new leader: {', '.join(shares)}"
        self._reported_leaders = dict(leaders)

    def _splits(self, status: Tree) -> Iterator[str]:
        table_ids = {(each["account"], each["name"]): each["id"] for each in status["tables"]}
        present: dict[tuple[int, str], set[int]] = defaultdict(set)
        for each in status["partitions"]:
            if (table_id := table_ids.get((each["account"], each["table"]))) is not None:
                name = f"the index {each['index']}" if each["index"] else each["table"]
                present[table_id, name].add(each["id"])
        for (table_id, name), partitions in present.items():
            known = self._partitions.get((table_id, name), partitions)
            if partitions & known and partitions - known:
                yield f"split: {name} now has {_partitions(len(partitions))}"
            partitions.update(known)  # a node that is cut off may report an older catalog
        self._partitions = present


def _partitions(number: int) -> str:
    return "1 partition" if number == 1 else f"{number} partitions"
