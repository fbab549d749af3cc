"""Lets a fixture create its table again in the second pass, although the ordinary run has never deleted that table.

Suites for a throwaway container do not clean up. To discard all data between the passes would break other suites, which create a
table only once in a process. So a table is deleted only when the lines that have created it try to create it again.
"""

from collections.abc import Hashable

import attrs

from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError


class OldTables:
    """Handles each CreateTable of both passes."""

    def __init__(self) -> None:
        self._stage: int | None = None
        self._created: set[Hashable] = set()
        """Each successful CreateTable, as its lines, account, Region and table name."""
        self._old: set[Hashable] = set()
        """What an earlier pass or stage has created, and this one has not yet tried to create."""

    def begin_stage(self, stage: int) -> None:
        """Count all tables so far as old. Each stage of the second pass sets up the fixtures of modules and classes again."""
        if stage != self._stage:
            self._stage, self._old = stage, set(self._created)

    async def create(
        self, lines: Hashable, engine: Handle, handle: Handle, request: ApiRequest
    ) -> bytes | ApiError:
        """Respond to a CreateTable from these lines. `handle` passes a request on, and `engine` bypasses the cluster's layers."""
        name = str(request.parameters.get("TableName"))
        creation = lines, request.account, request.region, name
        answer = await handle(request)
        if creation in self._old and isinstance(answer, ApiError) and answer.code == "ResourceInUseException":
            deletion = attrs.evolve(request, operation="DeleteTable", parameters={"TableName": name})
            if isinstance(await engine(deletion), bytes):
                answer = await handle(request)
        # Only the first attempt of a stage replaces the table. A later one must fail, as it does in the ordinary run.
        self._old.discard(creation)
        if isinstance(answer, bytes):
            self._created.add(creation)
        return answer
