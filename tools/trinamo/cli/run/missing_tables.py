"""Finds two common mistakes of setup, so that the summary of a failed command can name the remedy.

* Without `--init`, the command asks for a table that it has never created.
* With `--init`, it tries to create a table that the template has already declared.
"""

from collections.abc import Collection
from typing import Final

from trinamo.access.operations import Trait, operations_with
from trinamo.gateway.http.request_log import Failure, Observe, Subject

_TABLES_MAX: Final = 1_000  # each test may have tables with new names
_USES: Final = operations_with(Trait.ITEMS)


class MissingTables:
    """The server calls this after each request. It passes the call on to `observe`, the server's own observer, if any.

    `declared` has the names of the tables of `--init`.
    """

    def __init__(self, observe: Observe | None, declared: Collection[str] = ()) -> None:
        self._declared = declared
        self._created_again: str | None = None
        self._has_deleted_declared = False
        self.has_requests = False
        """Whether any request has arrived, even one that was rejected."""
        self._observe = observe
        self._has_existed: dict[str, bool] = {}
        """For each table that a request has named, whether any request for it has succeeded. A table that was missing only at
        first is no mistake, since the command may check for a table before it creates it."""

    def __call__(
        self, subject: Subject, seconds: float, failure: Failure | None, notes: tuple[str, ...]
    ) -> None:
        if self._observe is not None:
            self._observe(subject, seconds, failure, notes)
        self.has_requests = True
        is_in_use = failure is not None and failure.error == "ResourceInUseException"
        if is_in_use and subject.operation == "CreateTable" and subject.table in self._declared:
            self._created_again = subject.table
        elif failure is None and subject.operation == "DeleteTable":
            self._has_deleted_declared |= subject.table == self._created_again
        elif failure is None and not self._has_deleted_declared and subject.operation in _USES:
            self._created_again = None  # the command creates a table only if it is missing, and has gone on
        if subject.table not in self._has_existed and len(self._has_existed) >= _TABLES_MAX:
            return
        if failure is None:
            self._has_existed[subject.table] = True
        elif failure.error == "ResourceNotFoundException" and subject.table:
            self._has_existed.setdefault(subject.table, False)

    def note(self) -> str | None:
        """Return a sentence about one such table, with the remedy. Return None if there is none."""
        if self._declared:
            return self._created_again and (
                f"the command tried to create a table that its template declares ({self._created_again}). If the"
                ' command creates its own tables, omit --init, or "trinamo.init" in package.json.'
            )
        # A command that has created tables needs no template. One of its tests may ask for a missing table on purpose.
        if any(has_existed for table, has_existed in self._has_existed.items() if table):
            return None
        for table, has_existed in self._has_existed.items():
            if not has_existed:
                return (
                    f"a table was not found ({table}). Each run starts its own cluster. If the command does not"
                    " create its tables, name a template with --init FILE. If it sets its own Region, also add --shared."
                )
        return None
