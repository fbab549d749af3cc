"""Shell commands for the changes that `--update-tables` leaves to the user. Pure."""

import json
import re
from collections.abc import Mapping
from typing import Final

import attrs

from trinamo.base.commands import ServerCommands
from trinamo.base.shell import command_line
from trinamo.server.init.differences import Step, removal_of_strong_replicas
from trinamo.server.init.state import TableState

NAME_MAX: Final = 100  # of a table in a file name; either may have 255 characters


@attrs.frozen
class Commands:
    """Commands for the server at `url`. `account` is None if the user must sign with a key of `--auth`."""

    url: str
    account: str | None

    def of_step(self, step: Step, region: str) -> str:
        operation, request = step
        verb = re.sub(r"(?<=.)(?=[A-Z])", "-", operation).lower()
        body = json.dumps(request, separators=(",", ":"))
        return self._in(region).aws("dynamodb", verb, "--cli-input-json", body)

    def to_recreate(self, states: Mapping[str, TableState], home: str, problems: list[str]) -> list[str]:
        """Return the lines that tell how to create a table again with its items. `states` has its replicas by Region.

        If the import would have `problems`, no command deletes the table.
        """
        state = states[home]
        folder = f"export-{state.name[:NAME_MAX]}-{home}-{str(state.described.get('TableId'))[:8]}"
        file = f"{folder}/items.jsonl"
        # If the line is run again after the restart, mkdir fails. So the new table cannot replace the export.
        removal = [
            command_line(("mkdir", folder)),
            self._in(home).trinamo("export", arguments=(state.name, file)),
        ]
        if problems:
            return [
                "This needs a new table, but deleting the table now could lose items:",
                *(f"  {each}" for each in problems),
                "Correct the items and restart, to get the commands. Or export them, and correct the file before you replace the table:",
                f"  {' && '.join(removal)}",
            ]
        for region, each in states.items():
            if each.described.get("DeletionProtectionEnabled"):
                request = {"TableName": state.name, "DeletionProtectionEnabled": False}
                removal.append(self.of_step(("UpdateTable", request), region))
        regions = [*(each for each in states if each != home), home]
        if state.described.get("MultiRegionConsistency") == "STRONG":
            removal.append(self.of_step(removal_of_strong_replicas(state, home), home))
            regions = [home]
        removal += [self._in(each).trinamo("table", "delete", arguments=[state.name]) for each in regions]
        return [
            "To create the table again, export its items and delete it while this server runs:",
            f"  {' && '.join(removal)}",
            "Then restart the server, and import the items:",
            f"  {self.to_import(state.name, home, file)}",
        ]

    def to_import(self, table: str, region: str, file: str) -> str:
        # The new table has its seeds by then, and the exported items are newer.
        return self._in(region).trinamo("import", "--replace", arguments=(table, file))

    def _in(self, region: str) -> ServerCommands:
        return ServerCommands(self.url, region, self.account)
