"""The put of an object whose read has left attributes out. It reads the item again, and writes those attributes back."""

from collections.abc import Collection, Mapping, Sequence
from typing import Any

import attrs

from trinamo.client.calls.batches import get_all
from trinamo.client.calls.caller import Caller
from trinamo.client.calls.projections import described
from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import StoredItem, from_attribute
from trinamo.client.codec.stored_class import StoredClass
from trinamo.client.errors import NotAuthorized, advise


@attrs.frozen
class KeepingPut:
    """A `Pending` put. `key` has the key attributes, if they are known, and `fresh` the paths of new nested objects."""

    request: dict[str, Any]
    cls: StoredClass
    key: Sequence[str]
    obj: Any
    fresh: Collection[Steps]

    async def read(self, client: Caller) -> StoredItem | None:
        [item] = await self.read_all(client, [self])
        return item

    def request_for(self, item: StoredItem | None) -> dict[str, Any]:
        if item is None:
            return self.request
        self.cls.check_excluded(self.obj, item)
        return {**self.request, "Item": self.cls.keeping_ignored(self.request["Item"], item, self.fresh)}

    def is_outdated(self, item: StoredItem | None, found: StoredItem | None) -> bool:
        return False

    @staticmethod
    async def read_all(client: Caller, puts: Sequence["KeepingPut"]) -> list[StoredItem | None]:
        """Return the items that some puts to one table replace."""
        table = puts[0].request["TableName"]
        try:
            names = puts[0].key or list((await described(client, table)).key)
            keys = [{name: put.request["Item"].get(name) for name in names} for put in puts]
            whole = [key for key in keys if None not in key.values()]  # the service rejects the others
            if len(whole) == 1:
                answer = await client.call(
                    "GetItem", {"TableName": table, "Key": whole[0], "ConsistentRead": True}
                )
                found = [answer["Item"]] if "Item" in answer else []
            else:
                found = await get_all(client, table, whole, {"ConsistentRead": True})
        except NotAuthorized as error:
            advise(
                error,
                f"the item of this {puts[0].cls.shape.name} may have attributes that its read left out, and a put reads the"
                " item to keep them: allow this action, or use update",
            )
            raise

        def identity(item: Mapping[str, Any]) -> tuple[Any, ...]:
            return tuple(item[name] and from_attribute(item[name]) for name in names)

        by_key = {identity(item): item for item in found}
        return [by_key.get(identity(key)) for key in keys]
