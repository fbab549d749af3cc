"""The checks that refuse a change of a table because another is in progress."""

from typing import Final

from trinamo.cluster import TableRecord
from trinamo.gateway.clustered.records import (
    Conflict,
)
from trinamo.gateway.clustered.table_states import is_new_replica
from trinamo.model.requests.errors import (
    ApiError,
    table_in_use,
    table_not_found,
)
from trinamo.model.tables.specs import TableStatus

_PARTICIPLES: Final = {
    TableStatus.CREATING: "created",
    TableStatus.UPDATING: "updated",
    TableStatus.DELETING: "deleted",
}


def check_not_filling(record: TableRecord) -> None:
    """Check that the table is not being restored. For most operations it is missing then. Raises `Conflict`."""
    if (record.filling is not None and not record.is_importing) or is_new_replica(record):
        raise Conflict(table_not_found(record.spec.name), temporary=True)


def check_no_change_pending(record: TableRecord) -> None:
    """Check that the table is not changing its status. Raises `Conflict`."""
    participle = _PARTICIPLES.get(record.status)
    if participle is not None:
        temporary = record.status is not TableStatus.DELETING
        raise Conflict(table_in_use(record.spec.name, participle), temporary=temporary)


def refuse_for_now(record: TableRecord, error: ApiError | None) -> None:
    """Raise a temporary `Conflict` with the error, if there is one."""
    if error is None:
        return
    if (
        record.peers and error.code == "ResourceInUseException"
    ):  # observed: one text for a table with replicas
        error = ApiError(error.code, "The resource which you are attempting to change is in use.")
    raise Conflict(error, temporary=True)
