"""Whether the items of an existing table can be imported into a table with other keys. Pure."""

import hashlib
import json
from collections.abc import Iterator

import attrs

from trinamo.model.indexes.indexes import indexes_of
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import encode_put_key
from trinamo.model.tables.specs import TableSpec
from trinamo.model.values.items import Item
from trinamo.model.values.sizes import item_size


@attrs.define
class _Loss:
    """The number of items that are lost for one reason, and the first of them."""

    count: int = 0
    example: str = ""

    def add(self, example: str) -> None:
        self.count += 1
        self.example = self.example or example


class ItemFit:
    """Counts the items that the new table would reject or overwrite. It keeps one hash for each item."""

    def __init__(self, old_key: list[str], new: TableSpec) -> None:
        self._old_key, self._new, self._indexes = old_key, new, indexes_of(new)
        self._rejected, self._overwriting = _Loss(), _Loss()
        self._seen: set[bytes] = set()
        self._total = 0

    def add(self, item: Item) -> None:
        self._total += 1
        try:
            key = encode_put_key(self._new.keys, item)
            if self._indexes is not None:
                self._indexes.check_put(item, item_size(item))
        except ApiError as error:
            self._rejected.add(f"{self._key_text(item)}: {error.message}")
            return
        digest = hashlib.blake2b(key, digest_size=16).digest()
        if digest in self._seen:
            self._overwriting.add(self._key_text(item))
        self._seen.add(digest)

    def problems(self) -> Iterator[str]:
        """Yield one line for each way in which an import would lose items."""
        for loss, effect in (
            (self._rejected, "be rejected by the new table"),
            (self._overwriting, "overwrite another item with the same new key"),
        ):
            if loss.count:
                yield f"{loss.count:,} of {self._total:,} items would {effect}, such as {loss.example}"

    def _key_text(self, item: Item) -> str:
        return json.dumps({name: item[name] for name in self._old_key}, ensure_ascii=False)
