"""Faults for the table of one test."""

from typing import Any

import attrs

from dynamodb.support.server import Server
from trinamo.cli.common.control import control_request


@attrs.frozen
class TableFaults:
    """Injects faults that select one table."""

    cluster: Server
    table: str

    def inject(self, verb: str, **fields: Any) -> None:
        """Inject a fault, with a request that is signed as the user's credentials allow."""
        control_request(
            self.cluster.url, None, "POST", "faults", {"verb": verb, "table": self.table, **fields}
        )

    def fired(self) -> int:
        """Return how often the faults of this table have fired."""
        faults = control_request(self.cluster.url, None, "GET", "faults")["faults"]
        return sum(fault["fired"] for fault in faults if fault["table"] == self.table)
