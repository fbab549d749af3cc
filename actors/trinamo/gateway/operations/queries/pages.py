"""The answer to a Query or Scan: rows are filtered, projected and rendered as they are read.

A page that ends at a limit has a LastEvaluatedKey, that of the last row read, even if no row follows.
"""

from collections.abc import Callable, Sequence
from typing import Any, Final

import attrs
import orjson

from trinamo.expressions import Condition, Expressions
from trinamo.gateway.database import Database, KeyRange, Row
from trinamo.gateway.operations.common.operation import add_if
from trinamo.gateway.operations.common.pauses import EXPRESSION_WORK, Pauses, before_decoding
from trinamo.gateway.operations.queries.page_reader import PageReader
from trinamo.gateway.operations.queries.sources import Source, projector
from trinamo.model.requests.shapes import Request
from trinamo.model.values.items import Item, decode_item

_ITEMS: Final = b'{"Items":['


@attrs.define
class _Matches:
    """The rows of a page that pass the filter. `items` is their JSON, None if the answer only has their count."""

    filter: Condition | None
    project: Callable[[Item], Item] | None
    items: list[bytes] | None
    count: int = 0
    pauses: Pauses = attrs.field(factory=Pauses)

    async def add_rows(self, rows: Sequence[Row]) -> None:
        if self.items is None and self.filter is None:
            self.count += len(rows)
            return
        if self.items is not None and self.filter is None and self.project is None:
            self.items += [row.item for row in rows]
            self.count += len(rows)
            return
        work = 0 if self.filter is None else EXPRESSION_WORK * len(self.filter.plan.text)
        for row in rows:
            await before_decoding(row.item)
            self._add_row(row)
            await self.pauses.after(work + len(row.item))

    def _add_row(self, row: Row) -> None:
        item = decode_item(row.item)
        if self.filter is not None and not self.filter.evaluate(item):
            return
        self.count += 1
        if self.items is not None:
            project = self.project
            self.items.append(row.item if project is None else orjson.dumps(project(item)))


async def read_page(
    database: Database,
    source: Source,
    keys: KeyRange,
    request: Request,
    expressions: Expressions,
    *,
    forward: bool = True,
    scans: bool = False,
) -> bytes:
    """Return the answer to a Query or Scan that reads the range `keys`."""
    consistent: bool = request.get("ConsistentRead", False)
    reader = PageReader(
        database.items, source, limit=request.get("Limit"), consistent=consistent, scans=scans
    )
    matches = _Matches(
        expressions.filter,
        projector(source, request, expressions),
        None if request.get("Select") == "COUNT" else [],
    )
    await source.wait_for_index(database.items)
    await reader.read(keys, matches.add_rows, forward=forward)
    reader.charge(matches.count)
    return _answer(reader, matches, request)


def _answer(reader: PageReader, matches: _Matches, request: Request) -> bytes:
    answer: dict[str, Any] = {"Count": matches.count, "ScannedCount": reader.row_count}
    if reader.full:
        assert reader.last_key is not None, "a full page has a row"
        answer["LastEvaluatedKey"] = reader.source.decode(reader.last_key)
    requested = request.get("ReturnConsumedCapacity")
    if requested is not None:
        add_if(answer, "ConsumedCapacity", reader.consumed_capacity.render(request["TableName"], requested))
    rendered = orjson.dumps(answer)
    if matches.items is None:
        return rendered
    return _ITEMS + b",".join(matches.items) + b"]," + rendered[1:]
