"""Equal objects send equal requests, however the program has made them."""

import contextlib
import copy
import pickle
import random
from dataclasses import dataclass, field

import pydantic
import pytest

from client.recorded import Requests
from trinamo.client import NotAnAttribute, connect
from trinamo.testing import cluster


@dataclass
class Part:
    name: str
    grams: int


@dataclass
class Box:
    id: str | int
    grams: int
    parts: list[Part] = field(default_factory=list)


JSON = pydantic.TypeAdapter(Box)


def constructed(box):
    """Return an equal object that shares no value which Python can make twice."""
    parts = [Part("".join(list(part.name)), int(str(part.grams))) for part in box.parts]
    return Box(type(box.id)(str(box.id).encode().decode()), int(str(box.grams)), parts)


WAYS = {
    "the object": lambda box: box,
    "copy": copy.copy,
    "deep copy": copy.deepcopy,
    "pickle": lambda box: pickle.loads(pickle.dumps(box)),
    "JSON": lambda box: JSON.validate_json(JSON.dump_json(box)),
    "constructor": constructed,
}


def some_item(rng, key):
    def grams():
        return rng.choice([1, 7, 199, 499, 7000])  # Python shares the small ones

    def undeclared():
        return {"note": "fragile"} if rng.random() < 0.4 else {}

    parts = [
        {"name": name, "grams": grams(), **undeclared()}
        for name in rng.sample(["a", "bolt", "nut"], rng.randrange(4))
    ]
    return {"id": key, "grams": grams(), "parts": parts, **undeclared()}


def change(rng, box, other_key):
    rng.choice(
        [
            lambda: None,
            lambda: setattr(box, "grams", 3),
            lambda: setattr(box, "id", other_key),
            box.parts.reverse,
            lambda: box.parts.append(Part("pin", 499)),
            lambda: box.parts and box.parts.pop(0),
            lambda: box.parts and setattr(box.parts[-1], "grams", 3),
        ]
    )()


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 8))])
async def test_equal_objects_send_equal_requests(autojump_clock, seed):
    rng, requests, seen = random.Random(seed), Requests(), set()

    async def put(way, box):
        if way == "transaction":
            async with db.transaction() as t:
                t.put(table, box)
        else:
            await (table.put(box) if way == "put" else table.batch_put([box]))

    async with cluster(nodes=1) as running, connect(running) as db:
        requests.watch(db)
        for number in range(12):
            keys = rng.choice([["a", "b"], ["first", "second"], [7, 8], [7000, 7001]])
            await (table := db.table(f"boxes-{number}")).create(
                {"id": "S" if isinstance(keys[0], str) else "N"}
            )
            items = [some_item(rng, key) for key in keys]
            await table.batch_put(items)
            box = await table.get({"id": keys[0]}, into=Box)
            change(rng, box, keys[1])
            way, results = rng.choice(["put", "put", "batch", "transaction"]), {}
            for name, make in WAYS.items():
                await table.batch_put(items)
                made = make(box)
                assert made == box
                requests.sent.clear()
                requests.parameters.clear()
                with contextlib.suppress(NotAnAttribute):
                    await put(way, made)
                results[name] = [{**each, "ClientRequestToken": ""} for each in requests.parameters]
            assert results == dict.fromkeys(WAYS, results["the object"])
            seen.add(tuple(requests.sent))
    assert len(seen) >= 3  # the cases reach different paths
