"""A fuzzer that looks for time and memory: legal and nearly legal requests that are as costly as their size allows.

Most requests concern a few large items, with expressions that repeat what they do with them. Others have one list, map or text
that is much too long. Each request has a random generator of its own, so that it can be repeated without those before it.
"""

import random
from collections.abc import Callable, Sequence
from typing import Any, Final

import orjson

from dynamodb.fuzzing.fuzz import Fuzz
from trinamo.gateway.operations.registry import OPERATIONS

TABLE: Final = "costly"
Request = tuple[str, bytes]
"""The operation and the body."""

LARGE_ITEMS: Final[dict[str, dict[str, Any]]] = {
    "numbers": {"l": {"L": [{"N": str(number % 1_000)} for number in range(100_000)]}},
    "texts": {"t": {"S": "ab" * 190_000}, "u": {"S": "é" * 5_000}},
    "sets": {
        "s": {"NS": [str(number) for number in range(60_000)]},
        "x": {"SS": [f"{n:04}" for n in range(20_000)]},
    },
    "maps": {"m": {"M": {f"k{number}": {"L": [{"M": {}}, {"S": ""}]} for number in range(20_000)}}},
    "names": {f"a{number}": {"NULL": True} for number in range(30_000)},
    "binaries": {"b": {"L": [{"B": "YQ=="}, {"B": ""}] * 80_000}},
}
_PATHS: Final[dict[str, tuple[str, ...]]] = {
    "numbers": ("l", "l[5]", "pk"),
    "texts": ("t", "u", "pk"),
    "sets": ("s", "x", "pk"),
    "maps": ("m", "m.k7", "m.k7[0]", "pk"),
    "names": ("a1", "a2", "pk"),
    "binaries": ("b", "b[5]", "pk"),
}


class Costly:
    """The requests of a seed. `size` limits the bodies, in bytes."""

    def __init__(self, seed: int, size: int) -> None:
        self.seed = seed
        self.size = size
        self._plausible = Fuzz(seed)
        self._targets = [
            target for target in self._plausible.operations if target.partition(".")[2] in OPERATIONS
        ]

    def request(self, number: int) -> Request:
        """Return a request."""
        rng = random.Random(f"{self.seed}:{number}")
        make: Callable[[random.Random], tuple[str, Any]] = rng.choice(
            (
                self._on_item,
                self._on_item,
                self._on_item,
                self._read,
                self._statement,
                self._crowded,
                self._crowded,
            )
        )
        operation, parameters = make(rng)
        return operation, orjson.dumps(parameters)

    # --- expressions

    def _value(self, rng: random.Random) -> dict[str, Any]:
        """Return a value that is small, as large as one in an item, or as large as a body."""
        count = rng.choice((1, 1, 1_000, self.size // 40))
        draw: tuple[Callable[[], dict[str, Any]], ...] = (
            lambda: {"N": str(rng.randint(0, 2_000))},
            lambda: {"S": rng.choice(("a", "ab", "é")) * count + "b"},
            lambda: {"L": [{"N": str(number % 1_000)} for number in range(count)]},
            lambda: {"NS": [str(number) for number in range(count)]},
            lambda: {"M": {f"k{number}": {"L": [{"M": {}}, {"S": ""}]} for number in range(count // 4)}},
        )
        return rng.choice(draw)()

    def _condition(self, rng: random.Random, paths: Sequence[str]) -> str:
        forms = (
            "{p} = {v}",
            "{p} <> {v}",
            "contains({p}, {v})",
            "{p} IN ({v}, {q}, {v})",
            "size({p}) > :n",
            "{p} < :n",
        )
        terms = []
        for _ in range(rng.choice((1, 10, 100))):
            one, other = rng.sample(paths, 2)
            terms.append(rng.choice(forms).format(p=one, q=other, v=rng.choice((":v", other))))
        return rng.choice((" AND ", " OR ", " OR NOT ")).join(terms)

    def _update(self, rng: random.Random, paths: Sequence[str]) -> str:
        count = rng.choice((1, 10, 100))
        lists = (":l", "l") if "l" in paths else (":l", "if_not_exists(gone, :l)")
        if rng.random() < 0.2:
            return f"SET b = {'list_append(' * count}{rng.choice(lists)}{f', {rng.choice(lists)})' * count}"
        forms = ("{v}", "{p}", "list_append({l}, {l})", "if_not_exists({p}, {v})")
        actions = [
            f"b{at} = "
            + rng.choice(forms).format(p=rng.choice(paths), v=rng.choice((":v", ":n")), l=rng.choice(lists))
            for at in range(count)
        ]
        return f"SET {', '.join(actions)}"

    def _with_values(self, rng: random.Random, parameters: dict[str, Any]) -> dict[str, Any]:
        """Add the values that the expressions use."""
        text = " ".join(value for name, value in parameters.items() if name.endswith("Expression"))
        elements = [{"N": "1"}] * rng.choice((1, self.size // 40))
        given = {":v": self._value(rng), ":n": {"N": "7"}, ":l": {"L": elements}}
        used = {name: value for name, value in given.items() if name in text}
        return {**parameters, **({"ExpressionAttributeValues": used} if used else {})}

    def _on_item(self, rng: random.Random) -> tuple[str, Any]:
        name = rng.choice(tuple(LARGE_ITEMS))
        parameters: dict[str, Any] = {"TableName": TABLE, "Key": {"pk": {"S": name}}}
        if rng.random() < 0.7:
            parameters["UpdateExpression"] = self._update(rng, _PATHS[name])
        if rng.random() < 0.7:
            parameters["ConditionExpression"] = self._condition(rng, _PATHS[name])
        parameters["ReturnValues"] = rng.choice(("NONE", "ALL_NEW", "UPDATED_OLD"))
        return "UpdateItem", self._with_values(rng, parameters)

    def _read(self, rng: random.Random) -> tuple[str, Any]:
        parameters: dict[str, Any] = {"TableName": TABLE}
        if rng.random() < 0.7:
            parameters["FilterExpression"] = self._condition(rng, rng.choice(tuple(_PATHS.values())))
        if rng.random() < 0.5:
            parameters["ProjectionExpression"] = ", ".join(
                f"a{at}" for at in range(rng.choice((1, 100, 700)))
            )
        return "Scan", self._with_values(rng, parameters)

    # --- other requests

    def _statement(self, rng: random.Random) -> tuple[str, Any]:
        count = rng.choice((1, 90, 700))
        where = rng.choice(
            (
                f"pk IN [{', '.join(['?'] * min(count, 90))}]",
                " OR ".join(["l = 1"] * count),
                f"contains(l, {'[' * 30}{']' * 30})",
                f"l = [{', '.join(['1'] * count)}]",
            )
        )
        statement = {"Statement": f'SELECT * FROM "{TABLE}" WHERE {where}'}
        given = {"Parameters": [{"S": str(at)} for at in range(where.count("?"))]} if "?" in where else {}
        if rng.random() < 0.5:
            return "ExecuteStatement", {**statement, **given}
        return "BatchExecuteStatement", {
            "Statements": [{**statement, **given}] * rng.choice((1, 25, self.size // 9_000))
        }

    def _crowded(self, rng: random.Random) -> tuple[str, Any]:
        """Return a plausible request of any operation with one value that has very many entries."""
        target = rng.choice(self._targets)
        parameters = self._plausible.plausible(rng, target)
        places = list(_places(parameters))
        if places:
            holder, at = rng.choice(places)
            held = holder[at]
            count = max(1, self.size // max(20, len(orjson.dumps(held))))
            if isinstance(held, list):
                holder[at] = held * count
            elif isinstance(held, dict):
                holder[at] = {
                    f"{name}{number}": inner for name, inner in held.items() for number in range(count)
                }
            elif isinstance(held, str):
                holder[at] = held * count
        return target.partition(".")[2], parameters


def _places(tree: Any) -> Any:
    """Yield the container and the key of each value in a tree."""
    for at in list(tree) if isinstance(tree, dict) else range(len(tree)):
        yield tree, at
        if isinstance(tree[at], dict | list):
            yield from _places(tree[at])
