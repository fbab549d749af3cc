"""The disturbed workload: clients behind the layer of `--chaos`, which must stay within what DynamoDB promises.

Each client has its own rows, and writes a new version with each put.

1. A write that was refused or came back unprocessed is never seen.
2. A strongly consistent read sees every acknowledged write. Any other read of the table sees a version that the row had
   at most `LAG_S` before. A global index shows only versions that were written.
3. Pages together have each row that the filter lets pass once, in order; and so have the parts of a batch.
"""

from collections.abc import Iterable
from functools import partial
from typing import Any, ClassVar, Final

import attrs
import orjson

from trinamo.base import NodeId
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.selfcheck.simulator.checks.errors import CONFLICT
from trinamo.selfcheck.simulator.workloads.requests import Done, Perform, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.server.layers.behaviors.at_random import RandomChaos
from trinamo.server.layers.behaviors.recent_writes import LAG_S

TABLE: Final = "versions"
INDEX: Final = "by-owner"
ROWS: Final = range(5)
RATE: Final = 0.4

Item = dict[str, Any]


@attrs.define
class Put:
    """One version of a row. Version 0 is its absence."""

    version: int
    answered_at: float | None = None
    """None if its outcome is unknown. Then it may take effect at any time."""


class Disturbed(Workload):
    """Rows with versions, and all ways to write and read them."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k", "n", "N"),
            "GlobalSecondaryIndexes": [
                {
                    "IndexName": INDEX,
                    "KeySchema": declare(TABLE, "k", "n", "N")["KeySchema"],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
        },
    )
    expected_errors: ClassVar = (CONFLICT,)

    def __init__(self, context: WorkloadContext) -> None:
        self._chaos = RandomChaos(RATE, context.rng, context.now, lambda: 0)
        super().__init__(attrs.evolve(context, perform=partial(self._perform, context.perform)))
        self._version = 0
        self._puts: dict[tuple[str, int], list[Put]] = {}

    async def _perform(self, perform: Perform, node: NodeId, operation: str, parameters: Item) -> Item:
        async def engine(request: ApiRequest) -> bytes:
            if node not in self.context.live():  # the layer sends several requests, and crashes with its node
                raise internal_server_error()
            return orjson.dumps(await perform(node, request.operation, request.parameters))

        request = ApiRequest(
            operation, DYNAMODB, orjson.loads(orjson.dumps(parameters)), DEFAULT_ACCOUNT, self.region
        )
        answer = await self._chaos(engine, request)
        for note in request.notes:
            self.context.note(note)
        if isinstance(answer, ApiError):
            raise answer
        tree: Item = orjson.loads(answer)
        return tree

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        if rng.random() < 0.5:
            await self._write(client, node, rng.sample(ROWS, rng.randint(1, 3)))
        await rng.choice((self._get, self._query))(client, node, strong=rng.random() < 0.3)

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(partial(self._write, "recovery", node, [0]))
            await self.until(partial(self._query, "recovery", node, strong=True))

    async def check(self) -> list[str]:
        for client in sorted({client for client, _ in self._puts}):
            await self.until(partial(self._get, client, self.context.live()[0], strong=True))
        return self.violations

    async def _write(self, client: str, node: NodeId, rows: list[int]) -> bool:
        self._version += 1
        put = Put(self._version)
        items = [
            {**_key(client, row), "v": {"N": str(put.version)}, "odd": {"BOOL": row % 2 == 1}} for row in rows
        ]
        for row in rows:
            self._history(client, row).append(put)
        request: Item
        if len(items) == 1:
            operation, request = "PutItem", {"TableName": TABLE, "Item": items[0]}
        elif self.context.rng.random() < 0.7:
            puts = [{"PutRequest": {"Item": item}} for item in items]
            operation, request = "BatchWriteItem", {"RequestItems": {TABLE: puts}}
        else:
            actions = [{"Put": {"TableName": TABLE, "Item": item}} for item in items]
            operation, request = "TransactWriteItems", {"TransactItems": actions}
        outcome = await self.ask(client, node, operation, request)
        undone = rows if isinstance(outcome, Refused) else []
        if isinstance(outcome, Done):
            put.answered_at = self.context.now()
            left = outcome.answer.get("UnprocessedItems", {}).get(TABLE, ())
            undone = _rows(each["PutRequest"]["Item"] for each in left)
        for row in undone:
            self._history(client, row).remove(put)
        return isinstance(outcome, Done)

    async def _get(self, client: str, node: NodeId, *, strong: bool) -> bool:
        begin, items = self.context.now(), []
        left = {TABLE: {"Keys": [_key(client, row) for row in ROWS], "ConsistentRead": strong}}
        while left:
            outcome = await self.ask(client, node, "BatchGetItem", {"RequestItems": left})
            if not isinstance(outcome, Done):
                return False
            items += outcome.answer["Responses"][TABLE]
            left = outcome.answer["UnprocessedKeys"]
        self._judge(client, ROWS, sorted(items, key=lambda item: _rows([item])), begin - LAG_S * (not strong))
        return True

    async def _query(self, client: str, node: NodeId, *, strong: bool) -> bool:
        rng, begin, items = self.context.rng, self.context.now(), []
        filtered, indexed = rng.random() < 0.5, not strong and rng.random() < 0.3
        request: Item = {
            "TableName": TABLE,
            "KeyConditionExpression": "k = :k",
            "ExpressionAttributeValues": {
                ":k": {"S": client},
                **({":odd": {"BOOL": True}} if filtered else {}),
            },
            **({"FilterExpression": "odd = :odd"} if filtered else {}),
            **({"IndexName": INDEX} if indexed else {"ConsistentRead": strong}),
        }
        while True:
            outcome = await self.ask(client, node, "Query", request)
            if not isinstance(outcome, Done):
                return False
            items += outcome.answer["Items"]
            if "LastEvaluatedKey" not in outcome.answer:
                break
            request["ExclusiveStartKey"] = outcome.answer["LastEvaluatedKey"]
        fresh_until = float("-inf") if indexed else begin - LAG_S * (not strong)
        self._judge(client, ROWS[1::2] if filtered else ROWS, items, fresh_until)
        return True

    def _history(self, client: str, row: int) -> list[Put]:
        return self._puts.setdefault((client, row), [Put(0, float("-inf"))])

    def _judge(self, client: str, rows: range, items: list[Item], fresh_until: float) -> None:
        """Check a whole result, which must have all writes that were acknowledged until a moment."""
        found = _rows(items)
        if found != [row for row in rows if row in found]:
            self.violations.append(f"{client} asked for the rows {list(rows)}, and got {found}")
        seen = {row: int(item["v"]["N"]) for row, item in zip(found, items, strict=True)}
        for row in rows:
            puts = self._history(client, row)
            oldest = max(
                put.version for put in puts if put.answered_at is not None and put.answered_at <= fresh_until
            )
            possible = [put.version for put in puts if put.version >= oldest or put.answered_at is None]
            if seen.get(row, 0) not in possible:
                self.violations.append(
                    f"row {row} of {client} had version {seen.get(row, 0)}, not one of {possible}"
                )


def _key(client: str, row: int) -> Item:
    return {"k": {"S": client}, "n": {"N": str(row)}}


def _rows(items: Iterable[Item]) -> list[int]:
    return [int(item["n"]["N"]) for item in items]
