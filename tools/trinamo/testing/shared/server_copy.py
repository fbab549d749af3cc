"""A copy of a running server's `--init` tables in the process of the tests: `dynamodb_endpoint` with `--dynamodb-chaos`.

Chaos repeats calls and undoes their writes, which needs the cluster in this process. The copy has what a sandbox would have.
"""

from trinamo.server.init.tables import InitialTable, table_of_tree
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.testing.routing import environment
from trinamo.testing.shared.options import WrongOptions


class ServerCopy:
    def __init__(self, url: str) -> None:
        self._server = RunningCluster(url, None, environment.region())

    def tables(self) -> list[InitialTable]:
        """Return the server's initial tables, with their items. Raises `WrongOptions`."""
        try:
            self._server._check_release()
            return [table_of_tree(each) for each in self._server.control("GET", "initial-tables")["tables"]]
        except (ConnectionError, ControlRefused, ValueError) as error:
            raise WrongOptions(f"dynamodb_endpoint: {error}") from None
