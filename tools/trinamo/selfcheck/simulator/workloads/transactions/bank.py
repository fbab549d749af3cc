"""The bank workload: transactions move money between accounts that are opened, closed, and deleted when they expire.

    transfer    from an account that has enough, to one that exists
    empty       move all money, and let the account expire
    close       move all money, and delete the account
    open, note  put and update a single account, without a transaction
    audit       TransactGetItems of all accounts

1. Every audit finds the same sum. A missing account has nothing.
2. After its deletion an account has no money: only `open` creates it again.
3. After all faults, the stream has all changes of the table, and the local index has the same items.
"""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import CONFLICT
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "accounts"
INDEX: Final = "by-balance"
ACCOUNTS: Final = 5
INITIAL_BALANCE: Final = 10
SOON_MEAN_S: Final = 1.0
_DECLARED: Final = declare(TABLE, "k", "s")
_ACTS: Final = ("transfer", "transfer", "transfer", "empty", "close", "open", "note", "audit", "audit")


class Bank(Workload):
    """Accounts, and the money in them."""

    tables: ClassVar = (
        {
            **_DECLARED,
            "AttributeDefinitions": [
                *_DECLARED["AttributeDefinitions"],
                {"AttributeName": "v", "AttributeType": "N"},
            ],
            "LocalSecondaryIndexes": [
                {
                    "IndexName": INDEX,
                    "KeySchema": [
                        {"AttributeName": "k", "KeyType": "HASH"},
                        {"AttributeName": "v", "KeyType": "RANGE"},
                    ],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        },
    )
    expected_errors: ClassVar = (CONFLICT,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.accounts = [f"a{number}" for number in range(ACCOUNTS)]
        self._balances = dict.fromkeys(self.accounts, INITIAL_BALANCE)
        """The balances of the last audit."""

    async def prepare(self) -> None:
        specification = {"Enabled": True, "AttributeName": "at"}
        request = {"TableName": TABLE, "TimeToLiveSpecification": specification}
        await self.ask("setup", self.context.live()[0], "UpdateTimeToLive", request, PATIENCES_S[-1])
        for key in self.accounts:
            item = {**_key(key), "v": {"N": str(INITIAL_BALANCE)}}
            await self.sender.send_until_done("PutItem", {"TableName": TABLE, "Item": item})

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        source, target = rng.sample(self.accounts, 2)
        match rng.choice(_ACTS):
            case "transfer":
                await self._move(client, node, _take(source, rng.randint(1, INITIAL_BALANCE)), target)
            case "empty":
                await self._move(client, node, _empty(source, self._balances[source], self._soon()), target)
            case "close":
                await self._move(client, node, _close(source, self._balances[source]), target)
            case "open":
                item = {**_key(source), "v": {"N": "0"}, "at": {"N": str(self._soon())}}
                condition = {"ConditionExpression": "attribute_not_exists(k)"}
                await self.ask(client, node, "PutItem", {"TableName": TABLE, "Item": item, **condition})
            case "note":
                await self.ask(client, node, "UpdateItem", _note(source, client))
            case _:
                await self._audit(client, node)

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(partial(self._open_all, node))
            await self.until(partial(self._audit, "recovery", node))

    async def check(self) -> list[str]:
        reader = StreamReader(self.sender, TABLE)
        await self.until(lambda: reader.read_all(self.context.live()[0]))
        wrong = [*self.violations, *reader.violations(), *_created(reader)]
        held, indexed = await self._scan({}), await self._scan({"IndexName": INDEX})
        if held != indexed:
            wrong.append(f"the table has {held}, and its local index {indexed}")
        if held != reader.images():
            await self.until(lambda: reader.read_all(self.context.live()[0]))  # one may have expired since
            if await self._scan({}) != reader.images():
                wrong.append(f"the table has {held}, and its stream shows {reader.images()}")
        return wrong

    async def _scan(self, index: Mapping[str, str]) -> dict[str, Any]:
        request = {"TableName": TABLE, "ConsistentRead": True, **index}
        answer = await self.sender.send_until_done("Scan", request)
        return {str({name: item[name] for name in ("k", "s")}): item for item in answer["Items"]}

    def _soon(self) -> int:
        return int(self.context.wall() + self.context.rng.expovariate(1 / SOON_MEAN_S))

    async def _move(self, client: str, node: NodeId, taken: tuple[int, dict[str, Any]], target: str) -> None:
        """Add to an account what an action takes from another one."""
        amount, action = taken
        update = {
            **_place(target),
            "UpdateExpression": "SET v = v + :x REMOVE #at",
            "ConditionExpression": "attribute_exists(k)",
            "ExpressionAttributeNames": {"#at": "at"},
            "ExpressionAttributeValues": {":x": {"N": str(amount)}},
        }
        await self.ask(client, node, "TransactWriteItems", {"TransactItems": [action, {"Update": update}]})

    async def _open_all(self, node: NodeId) -> bool:
        """Open all accounts that are missing, in one transaction."""
        actions = [
            {
                "Update": {
                    **_place(key),
                    "UpdateExpression": "SET v = if_not_exists(v, :nothing)",
                    "ExpressionAttributeValues": {":nothing": {"N": "0"}},
                }
            }
            for key in self.accounts
        ]
        outcome = await self.ask("recovery", node, "TransactWriteItems", {"TransactItems": actions})
        return isinstance(outcome, Done)

    async def _audit(self, client: str, node: NodeId) -> bool:
        gets = [{"Get": _place(key)} for key in self.accounts]
        outcome = await self.ask(client, node, "TransactGetItems", {"TransactItems": gets})
        if not isinstance(outcome, Done):
            return False
        items = [each.get("Item") for each in outcome.answer["Responses"]]
        found = {
            key: 0 if item is None else int(item["v"]["N"])
            for key, item in zip(self.accounts, items, strict=True)
        }
        if sum(found.values()) != ACCOUNTS * INITIAL_BALANCE:
            self.violations.append(f"an audit found {found}, whose sum is not {ACCOUNTS * INITIAL_BALANCE}")
        self._balances = found
        return True


def _created(reader: StreamReader) -> Iterator[str]:
    """Yield the records of accounts that were created again with money."""
    known: set[str] = set()
    for record in reader.in_order():
        change = record["dynamodb"]
        key = change["Keys"]["k"]["S"]
        if record["eventName"] == "INSERT" and key in known and change["NewImage"]["v"]["N"] != "0":
            yield f"{key} was missing, and a transfer created it: {record}"
        known.add(key)


def _key(key: str) -> dict[str, Any]:
    return {"k": {"S": key}, "s": {"S": "-"}}


def _place(key: str) -> dict[str, Any]:
    return {"TableName": TABLE, "Key": _key(key)}


def _take(key: str, amount: int) -> tuple[int, dict[str, Any]]:
    """Return the amount, and an action that takes it from an account that has enough."""
    return amount, {
        "Update": {
            **_place(key),
            "UpdateExpression": "SET v = v - :x",
            "ConditionExpression": "v >= :x",
            "ExpressionAttributeValues": {":x": {"N": str(amount)}},
        }
    }


def _empty(key: str, balance: int, at: int) -> tuple[int, dict[str, Any]]:
    """Return the balance, and an action that takes it and lets the account expire."""
    return balance, {
        "Update": {
            **_place(key),
            "UpdateExpression": "SET v = :nothing, #at = :at",
            "ConditionExpression": "v = :x",
            "ExpressionAttributeNames": {"#at": "at"},
            "ExpressionAttributeValues": {
                ":x": {"N": str(balance)},
                ":nothing": {"N": "0"},
                ":at": {"N": str(at)},
            },
        }
    }


def _close(key: str, balance: int) -> tuple[int, dict[str, Any]]:
    """Return the balance, and an action that takes it and deletes the account."""
    return balance, {
        "Delete": {
            **_place(key),
            "ConditionExpression": "v = :x",
            "ExpressionAttributeValues": {":x": {"N": str(balance)}},
        }
    }


def _note(key: str, note: str) -> dict[str, Any]:
    return {
        **_place(key),
        "UpdateExpression": "SET note = :note",
        "ConditionExpression": "attribute_exists(k)",
        "ExpressionAttributeValues": {":note": {"S": note}},
    }
