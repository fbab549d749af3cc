"""Which pending tables of a sandbox a request needs. No client may notice that a table was pending."""

from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, Final

import orjson

from trinamo.access.operations import Trait, row_of
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.limits import LIST_TABLES_MAX

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable

_NEED_NO_TABLE: Final = frozenset(
    {
        "DescribeEndpoints",
        "DescribeLimits",
        "ListBackups",
        "ListBulkOperations",
        "ListExports",
        "ListImports",
        "ListTables",
    }
)


def named_by(request: ApiRequest) -> set[str]:
    """Return the names of the tables that a request names."""
    # An access is one part of a request. If that part has no table address, it has only a name.
    return {part.name if part.table is None else part.table.name for part in request.accesses}


def needed_by(request: ApiRequest, pending: Collection[str]) -> Collection[str]:
    """Return the tables to create before a request. One that does not clearly name its tables gets all that are pending."""
    # An operation on items touches only the tables that it names.
    if Trait.ITEMS in row_of(request.operation).traits or request.operation in _NEED_NO_TABLE:
        return named_by(request)
    if isinstance(resource_id := request.parameters.get("ResourceId"), str) and not request.accesses:
        return resource_id.split("/")[1:2] or pending  # auto scaling names its table as "table/NAME"
    is_clear = request.accesses and all(part.table is not None for part in request.accesses)
    return named_by(request) if is_clear else pending


def with_pending(request: ApiRequest, response: bytes, pending: Iterable[str]) -> bytes:
    """Add the names of pending tables to a page of ListTables."""
    page = orjson.loads(response)
    after = request.parameters.get("ExclusiveStartTableName") or ""
    limit = int(request.parameters.get("Limit") or LIST_TABLES_MAX)
    names = sorted({*page["TableNames"], *(name for name in pending if name > after)})
    page["TableNames"] = names[:limit]
    if len(names) > limit:
        page["LastEvaluatedTableName"] = names[limit - 1]
    return orjson.dumps(page)


def changes_with_time(table: "InitialTable") -> bool:
    """Whether a table must exist before the clock advances, because time may affect it.

    That holds if it has a stream, replicas, or a setting that is made after CreateTable, such as TTL, PITR or auto
    scaling.
    """
    return bool(table.updates or table.replicas.others or table.creation.get("StreamSpecification"))
