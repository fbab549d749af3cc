"""A copy of a running server's `--init` tables in the process of the tests: `dynamodb_endpoint` with `--dynamodb-chaos`.

Chaos repeats calls and undoes their writes, which needs the cluster in this process. The copy has what a sandbox would have.
"""

from functools import cached_property
from typing import Any, cast

from trinamo.server.init.tables import InitialTable, table_of_tree
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.testing.routing import environment
from trinamo.testing.shared.cluster import WrongOptions
from trinamo.testing.threaded import ThreadCluster


class ServerCopy:
    def __init__(self, url: str) -> None:
        self._server = RunningCluster(url, None, environment.region())

    @cached_property
    def _tables(self) -> list[InitialTable]:
        return [table_of_tree(each) for each in self._server.control("GET", "initial-tables")["tables"]]

    def load_into(self, cluster: ThreadCluster | RunningCluster) -> None:
        """Create the server's initial tables, with their items. Raises `WrongOptions`."""
        try:
            cluster.load(*cast(list[Any], self._tables))
        except (ConnectionError, ControlRefused, ValueError) as error:
            raise WrongOptions(f"dynamodb_endpoint: {error}") from None
