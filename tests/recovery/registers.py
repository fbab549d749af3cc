"""Items that boto3 clients in several threads write and read at once. The simulator's checker says if that was linearizable."""

import threading
from typing import Any

import attrs

from trinamo.selfcheck.simulator.checks.checker import violations
from trinamo.selfcheck.simulator.checks.history import Kind, OperationHistory

OPERATIONS_PER_KEY = 1_000  # then all clients continue with the next key, which keeps each search small
PUT_EVERY = 3


@attrs.frozen
class Registers:
    """One history of all clients. An operation that raises an error stays in it, with an unknown outcome."""

    table: str
    _history: OperationHistory = attrs.field(factory=OperationHistory)
    _lock: threading.Lock = attrs.field(factory=threading.Lock)

    def use(self, client: Any, _: int) -> None:
        """Put a value that was never put before, or read consistently."""
        with self._lock:
            number = len(self._history.operations)
            kind = Kind.GET if number % PUT_EVERY else Kind.PUT
            name = f"register {number // OPERATIONS_PER_KEY}"
            operation = self._history.invoke(client.meta.endpoint_url, kind, name, str(number))
        key, seen = {"pk": {"S": name}, "sk": {"N": "0"}}, None
        if kind is Kind.PUT:
            client.put_item(TableName=self.table, Item={**key, "value": {"S": operation.value}})
        elif item := client.get_item(TableName=self.table, Key=key, ConsistentRead=True).get("Item"):
            seen = item["value"]["S"]
        with self._lock:
            self._history.complete(operation, seen=seen)

    def violations(self) -> list[str]:
        """Return what is not linearizable.

        A put with an unknown outcome whose value was never read is left out: no order needs it, and it doubles the search.
        """
        operations = self._history.operations
        seen = {each.seen for each in operations}
        needed = [each for each in operations if each.returned is not None or each.value in seen]
        return [str(violation) for violation in violations(OperationHistory(needed))]
