"""The answer to a Query or Scan: rows are filtered, projected and rendered as they are read.

A page that ends at a limit has a LastEvaluatedKey, that of the last row read, even if no row follows.
"""

from collections.abc import Sequence
from typing import Any, Final

import orjson

from trinamo.expressions import Expressions
from trinamo.gateway.charging import charge
from trinamo.gateway.database import Items, KeyRange, Row
from trinamo.gateway.operations.common.operation import add_if
from trinamo.gateway.operations.common.pauses import EXPRESSION_WORK, WORK_MAX, Pauses, before_decoding
from trinamo.gateway.operations.queries.page_reader import PageReader
from trinamo.gateway.operations.queries.sources import Source, projector
from trinamo.model.requests.shapes import Request
from trinamo.model.values.items import decode_item
from trinamo.usage.charges import Charge

_WORK_AT_ONCE: Final = WORK_MAX // 4


class Page:
    """The page of a Query or Scan that reads the range `keys`. It keeps the JSON of the rows that pass the filter."""

    __slots__ = ("_filter", "_items", "_project", "_request", "count", "forward", "keys", "reader")

    def __init__(
        self,
        items: Items,
        source: Source,
        keys: KeyRange,
        request: Request,
        expressions: Expressions,
        *,
        forward: bool = True,
        scans: bool = False,
    ) -> None:
        consistent: bool = request.get("ConsistentRead", False)
        self.reader = PageReader(
            items, source, limit=request.get("Limit"), consistent=consistent, scans=scans
        )
        self.keys = keys
        self.forward = forward
        self._request = request
        self._filter = expressions.filter
        self._project = projector(source, request, expressions)
        self._items: list[bytes] | None = None if request.get("Select") == "COUNT" else []
        self.count = 0
        """The number of rows that have passed the filter."""

    @property
    def row_work(self) -> int:
        """The work of the filter for one row, in the units of `Pauses`."""
        return 0 if self._filter is None else EXPRESSION_WORK * len(self._filter.plan.text)

    def add_rows(self, rows: Sequence[Row]) -> None:
        """Filter and project rows, without a pause."""
        found, project = [row.item for row in rows], self._project
        if self._filter is not None:
            passes = self._filter.evaluate
            if project is not None and self._items is not None:
                found = [orjson.dumps(project(item)) for item in map(decode_item, found) if passes(item)]
            else:
                found = [item for item in found if passes(decode_item(item))]
        elif project is not None and self._items is not None:
            found = [orjson.dumps(project(decode_item(item))) for item in found]
        self.count += len(found)
        if self._items is not None:
            self._items += found

    async def read(self, items: Items) -> bytes:
        """Read the page, charge for it, and return the answer."""
        pauses = Pauses()

        async def add_with_pauses(rows: Sequence[Row]) -> None:
            if self._filter is None and (self._project is None or self._items is None):
                self.add_rows(rows)  # no row is decoded
                return
            sizes, work = [len(row.item) for row in rows], self.row_work
            step = max(1, _WORK_AT_ONCE // (work + max(sizes)))  # so a row with many values is alone
            for start in range(0, len(rows), step):
                some = rows[start : start + step]
                await before_decoding(some[0].item)
                self.add_rows(some)
                await pauses.after(work * len(some) + sum(sizes[start : start + step]))

        await self.reader.source.wait_for_index(items)
        await self.reader.read(self.keys, add_with_pauses, forward=self.forward)
        charge(*self.charges())
        return self.answer()

    def charges(self) -> list[Charge]:
        return self.reader.charges(self.count)

    def answer(self) -> bytes:
        reader, request = self.reader, self._request
        answer: dict[str, Any] = {"Count": self.count, "ScannedCount": reader.row_count}
        if reader.full:
            assert reader.last_key is not None, "a full page has a row"
            answer["LastEvaluatedKey"] = reader.source.decode(reader.last_key)
        requested = request.get("ReturnConsumedCapacity")
        if requested is not None:
            add_if(
                answer, "ConsumedCapacity", reader.consumed_capacity.render(request["TableName"], requested)
            )
        rendered = orjson.dumps(answer)
        if self._items is None:
            return rendered
        return b'{"Items":[%b],%b' % (b",".join(self._items), rendered[1:])
