"""An empty account at a running server, for the subprocesses of a run that has neither a sandbox nor a checkpoint there."""

import secrets
from contextlib import suppress

from trinamo.testing.routing import environment


class SpareAccount:
    """Each process has its own, so that no other run or worker finds its tables."""

    def __init__(self, server: str) -> None:
        from trinamo.model.requests import account_paths

        self.account = f"404{secrets.randbelow(10**9):09}"
        self.url = server + account_paths.PREFIX + self.account

    def delete_tables(self) -> None:
        """Delete what subprocesses have left. The server must keep accounts apart, and may be gone by now."""
        from trinamo.testing.clusters.running import ControlRefused, RunningCluster

        server = RunningCluster(self.url, self.account, environment.REGION)
        with suppress(ConnectionError, ControlRefused):
            try:
                server.control("POST", "reset", account=self.account)
            except ControlRefused:  # without the control token, only the API is left
                for table in server.describe()["tables"]:
                    if table["account"] == self.account:
                        self._delete(table["name"], table["region"])

    def _delete(self, name: str, region: str) -> None:
        from trinamo.model.requests.errors import ApiError
        from trinamo.testing.clusters.running import RunningCluster

        server = RunningCluster(self.url, self.account, region)
        with suppress(ApiError):  # the table may have no protection
            server.request("UpdateTable", {"TableName": name, "DeletionProtectionEnabled": False})
        with suppress(ApiError):  # the subprocess may have begun to delete it
            server.request("DeleteTable", {"TableName": name})
