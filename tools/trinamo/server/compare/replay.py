"""Repeats the requests of a difference on a new cluster in memory, and compares with the answer that the other had given.

The file may come from anybody. It can only name operations that are compared, and those reach nothing outside that cluster.
"""

from typing import NamedTuple

import orjson
import trio

from trinamo.base import Tree
from trinamo.model.requests.errors import ApiError
from trinamo.server.compare.answers import Mismatch, Rule, error_tree, mismatches
from trinamo.server.compare.comparison import COMPARED
from trinamo.server.compare.differences import FORMAT
from trinamo.server.compare.pages import TooLarge, read_pages
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster


class Recorded(NamedTuple):
    """The file of a difference. The last of the requests was answered differently."""

    other: str
    config: Config
    requests: list[tuple[str, Tree]]
    rule: Rule
    theirs: Tree


def read_recorded(text: bytes) -> Recorded:
    """Raises `ValueError`."""
    try:
        file = orjson.loads(text)
        orjson.dumps(file)  # this refuses what is nested more deeply than any file that we write
        requests = [(each["operation"], dict(each["parameters"])) for each in file["requests"]]
        if file["format"] == FORMAT and requests and all(name in COMPARED for name, _ in requests):
            config = Config(nodes=1, shared=True, wording=file["settings"]["wording"])
            return Recorded(
                str(file["other"]), config, requests, Rule(**file["rule"]), dict(file["answers"]["other"])
            )
    except KeyError, TypeError, ValueError:
        pass
    raise ValueError("this is not a difference file written by --compare")


async def replay(recorded: Recorded) -> list[Mismatch]:
    """Return what still differs. Raises `ValueError` if a request before the last one fails."""
    cluster = Cluster(recorded.config)
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        ours = await _perform(cluster, recorded)
        nursery.cancel_scope.cancel()
    if isinstance(ours, str):
        raise ValueError(ours)
    try:
        return mismatches(ours, recorded.theirs, recorded.rule)
    except AttributeError, TypeError:
        raise ValueError("the response in the file is not a DynamoDB response") from None


async def _perform(cluster: Cluster, recorded: Recorded) -> Tree | str:
    """Return the answer to the last request, or why there is none."""
    *writes, (operation, parameters) = recorded.requests
    for number, write in enumerate(writes, 1):
        try:
            await cluster.ask(*write)
        except ApiError as error:
            return f"request {number}, {write[0]}, fails now: {error}"
    try:
        if recorded.rule.pages == "one":
            return await cluster.ask(operation, parameters)
        return await read_pages(cluster.ask, operation, parameters)
    except ApiError as error:
        return error_tree(error)
    except TooLarge:
        return "the result of the last request is too large"
