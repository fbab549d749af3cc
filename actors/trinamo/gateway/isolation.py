"""Isolation of accounts, for `--auth` and sandboxes: an account reaches its own tables and streams, although an ARN can name any.

Operations find tables and streams by their address. So each call to the database is checked for addresses among its arguments,
whatever the operation. The tables of others pass only if policies have granted them (`trinamo.server.layers.authorization.authorization`).
No policy lets a request leave its sandbox.
"""

from collections.abc import Callable
from typing import Any, cast

from trinamo.gateway.database import Database
from trinamo.gateway.http.protocol import ApiRequest, JudgedRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.streams.streams import StreamName
from trinamo.model.tables.specs import TableAddress


def isolated(database: Database, request: ApiRequest, *, in_sandbox: bool) -> Database:
    """Return the database as the account of a request may use it. Addresses that it may not use raise an `ApiError`."""
    granted = request.granted if isinstance(request, JudgedRequest) and not in_sandbox else ()

    def check(argument: object) -> None:
        address = argument.address if isinstance(argument, StreamName) else argument
        if (
            isinstance(address, TableAddress)
            and address.account != request.account
            and address.arn not in granted
        ):
            raise _refusal(request, address)

    return cast(Database, _CheckedDatabase(database, check))


def _refusal(request: ApiRequest, address: TableAddress) -> ApiError:
    from trinamo.permissions.decisions import foreign_refusal
    from trinamo.permissions.needs import ApiCall, Need, needs_of
    from trinamo.permissions.principals import root_of

    needs = needs_of(
        ApiCall(request.operation, request.parameters, request.account, request.region), request.accesses
    )
    on_table = (need for need in needs if isinstance(need, Need) and need.table == address)
    return foreign_refusal(
        root_of(request.account), next(on_table, Need(f"dynamodb:{request.operation}", address))
    )


class _CheckedDatabase:
    """A database whose calls are checked."""

    def __init__(self, database: Database, check: Callable[[object], None]) -> None:
        self._database = database
        self._check = check

    def __getattr__(self, part: str) -> _CheckedPart:
        return _CheckedPart(getattr(self._database, part), self._check)


class _CheckedPart:
    """A part of a database. Calls `check` with each argument of a call before the call."""

    def __init__(self, part: object, check: Callable[[object], None]) -> None:
        self._part = part
        self._check = check

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._part, name)
        if not callable(member):
            return member

        def call(*arguments: Any, **named: Any) -> Any:
            for argument in (*arguments, *named.values()):
                self._check(argument)
            return member(*arguments, **named)

        return call
