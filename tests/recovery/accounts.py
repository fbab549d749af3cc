"""Accounts whose money boto3 clients transfer in transactions. The sum of all accounts never changes."""

import random
import threading
import time
from collections import Counter
from collections.abc import Callable
from typing import Any

import attrs
from botocore.exceptions import BotoCoreError, ClientError

from dynamodb.support.clients import connect, create_table, load
from recovery.stream_consumer import PAUSE_SECONDS

TABLE = "accounts"
MONEY = 100


@attrs.define
class Worker:
    """A client that performs one kind of work again and again, after errors as well.

    `problems` are wrong answers. `errors` counts the others by their code, transactions with a conflict as
    `TransactionConflict`.
    """

    work: Callable[[Any, int], str | None]
    url: str
    done: int = 0
    errors: Counter[str] = attrs.field(factory=Counter)
    problems: list[str] = attrs.field(factory=list)

    def run(self, stop: threading.Event) -> None:
        client = connect(self.url, read_seconds=10.0)
        while not stop.is_set():
            try:
                problem = self.work(client, self.done)
            except (BotoCoreError, ClientError) as error:
                self.errors[_code(error)] += 1
                time.sleep(PAUSE_SECONDS)
            else:
                self.done += 1
                self.problems += [] if problem is None else [problem]


def _code(error: BotoCoreError | ClientError) -> str:
    if isinstance(error, BotoCoreError):
        return type(error).__name__
    codes = {reason["Code"] for reason in error.response.get("CancellationReasons", [])}
    return "TransactionConflict" if "TransactionConflict" in codes else error.response["Error"]["Code"]


@attrs.frozen
class Accounts:
    """So many accounts in a table of their own."""

    count: int

    def open(self, client: Any) -> None:
        """Create the table, and put the same money into each account."""
        create_table(client, TABLE, sort=None)
        load(client, TABLE, [{**_key(number), "money": {"N": str(MONEY)}} for number in range(self.count)])

    def transfer(self, client: Any, number: int) -> None:
        """Transfer money between two accounts, which depend on `number`."""
        accounts = random.Random(number).sample(range(self.count), 2)
        client.transact_write_items(
            TransactItems=[
                {
                    "Update": {
                        "TableName": TABLE,
                        "Key": _key(account),
                        "UpdateExpression": "ADD money :change",
                        "ExpressionAttributeValues": {":change": {"N": change}},
                    }
                }
                for account, change in zip(accounts, ("1", "-1"), strict=True)
            ]
        )

    def add_up(self, client: Any, _: int = 0) -> str | None:
        """Return what is wrong if the sum of all accounts has changed."""
        gets = [{"Get": {"TableName": TABLE, "Key": _key(account)}} for account in range(self.count)]
        answers = client.transact_get_items(TransactItems=gets)["Responses"]
        total = sum(int(answer["Item"]["money"]["N"]) for answer in answers)
        return None if total == self.count * MONEY else f"the sum of all accounts is {total}"

    def are_unlocked(self, client: Any) -> bool:
        """A crashed coordinator leaves its locks for a few seconds (docs/design/transactions.md, rule 7)."""
        try:
            assert self.add_up(client) is None
        except ClientError as error:
            if _code(error) != "TransactionConflict":
                raise
            return False
        return True


def _key(account: int) -> dict[str, Any]:
    return {"pk": {"S": f"account {account}"}}
