"""The parameters of requests about the items of a table. Pure."""

from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal

import attrs

from trinamo.client.expressions import Change, Condition, Names
from trinamo.client.mapping import dump
from trinamo.client.values import to_item

Returning = Literal["new", "old", "updated_new", "updated_old"]
_RETURN_VALUES: Final = {
    "new": "ALL_NEW",
    "old": "ALL_OLD",
    "updated_new": "UPDATED_NEW",
    "updated_old": "UPDATED_OLD",
}


@attrs.frozen
class ItemRequests:
    """Makes the parameters of requests about the items of one table. With `floats`, items may contain floats."""

    table: str
    floats: bool = False

    def make(
        self,
        *,
        key: Mapping[str, Any] | None = None,
        consistent: bool = False,
        attributes: Sequence[str] | None = None,
        condition: Condition | str | None = None,
        key_condition: Condition | str | None = None,
        filter: Condition | str | None = None,
        changes: Sequence[Change | str] = (),
        index: str | None = None,
        returning: Returning | None = None,
    ) -> dict[str, Any]:
        """Return the parameters of a request, with one set of placeholders for all of its expressions."""
        names = Names(floats=self.floats)
        request: dict[str, Any] = {"TableName": self.table}
        if key is not None:
            request["Key"] = self.item(key)
        if consistent:
            request["ConsistentRead"] = True
        if index is not None:
            request["IndexName"] = index
        if returning is not None:
            request["ReturnValues"] = _RETURN_VALUES[returning]
        if attributes is not None:
            request["ProjectionExpression"] = names.projection(attributes)
        if key_condition is not None:
            request["KeyConditionExpression"] = names.condition(key_condition)
        if filter is not None:
            request["FilterExpression"] = names.condition(filter)
        if condition is not None:
            request["ConditionExpression"] = names.condition(condition)
            request["ReturnValuesOnConditionCheckFailure"] = "ALL_OLD"  # for `ConditionalCheckFailed.item`
        if changes:
            request["UpdateExpression"] = names.update(changes)
        request.update(names.parameters())
        return request

    def item(self, item: Any) -> dict[str, Any]:
        """Return an item, or a key, in DynamoDB's JSON."""
        return to_item(item if isinstance(item, Mapping) else dump(item), floats=self.floats)
