"""Translates between the plain JSON of a mock's requests and responses, and DynamoDB's JSON.

The rules know only *typed* items, such as `{"n": {"N": "1"}}`. A mock of the low-level client has those already. A mock
of a resource or a document client has plain items, such as `{"n": 1}`, which are converted on the way in and back on the
way out.

A mock may return anything, and a repeat must get the same again. So what does not fit DynamoDB's JSON is wrapped, not
dropped.
"""

import re
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from trinamo.access.pages import CURSORS
from trinamo.base import Tree
from trinamo.bugs.chaos.records.runs import Answer
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import service_of

PLACEHOLDER: Final = "trinamo-placeholder"
"""Begins the string that an adapter puts in place of a value that is not JSON."""
EMPTY_SET: Final = f"{PLACEHOLDER}-empty-set"
UNNAMED: Final = "unknown-name"
"""Stands for the name of a table or an index that the test has not set."""
WRAPPED: Final = "TrinamoWrapped"
"""The only key of a map that holds a value which is no valid item or response."""

_ITEM: Final = ("Item", "Key", "ExclusiveStartKey", "LastEvaluatedKey", "ExpressionAttributeValues")
"""The members whose value is a map of attributes."""
_NAME: Final = re.compile(r"[\w.-]{3,255}", re.ASCII)
_NUMBER: Final = re.compile(r"-?\d+(\.\d+)?([eE][-+]?\d+)?")
_CONTENTS: Final[dict[str, Any]] = {
    "S": str,
    "N": str,
    "BOOL": bool,
    "NULL": bool,
    "M": dict,
    "L": list,
    "SS": list,
    "NS": list,
}
"""The Python type of the content, by type descriptor."""
_RESPONSE: Final = {"Items": list, "Count": int, "ScannedCount": int, "Responses": dict, "Item": dict}


class Exchange(NamedTuple):
    """One call of a mock. If it has `raised`, the response is the placeholder of the error."""

    operation: str
    parameters: Tree
    sender: Sender
    response: Any = None
    raised: bool = False

    @property
    def is_typed(self) -> bool:
        """Whether items have the form of the low-level client, and not that of a resource or a document client."""
        items: list[Any] = []
        # This call only collects the items.
        with_items([self.parameters, self.response], items.append)
        return bool(items) and all(is_typed_value({"M": each}) for each in items)

    def request(self, *, is_typed: bool) -> ApiRequest:
        """Return the request as the server would get it. `is_typed` says that its items have type descriptors
        already.

        A mock has no account or Region, so they are made up.
        """
        has_one_table = not self.operation.startswith(("Batch", "Transact"))
        given = {"TableName": UNNAMED, **self.parameters} if has_one_table else self.parameters
        parameters = _named(with_items(given, _kept if is_typed else _typed_item))
        return ApiRequest(self.operation, service_of(self.operation), parameters, "000000000000", "us-east-1")

    def answer(self) -> Answer:
        """Return the response with typed items.

        One that the rules cannot read is wrapped, so that they leave it alone.
        """
        if self.raised:
            return ApiError("MockedError", str(self.response))
        if not _is_well_formed(self.response):
            return {WRAPPED: self.response}
        return dict(with_items(self.response, _kept if self.is_typed else _typed_item))


def plain_response(response: Tree, *, is_typed: bool) -> Any:
    """Convert a response back to the form in which the mock would return it."""
    if response.keys() == {WRAPPED}:
        return response[WRAPPED]
    members = {name: each for name, each in response.items() if name != WRAPPED}
    return members if is_typed else with_items(members, _plain_item)


def with_items(tree: Any, change: Callable[[Any], Any], member: str = "") -> Any:
    """Return a copy of a request or response in which `change` has replaced each map of attributes.

    `member` is the name under which `tree` stands in its parent.
    """
    if member in _ITEM:
        return change(tree) if tree else tree
    if isinstance(tree, list):
        has_items = member in ("Items", "Keys")
        return [change(each) if has_items else with_items(each, change) for each in tree]
    if isinstance(tree, dict):
        # `Responses` maps each table to a list of items, which is treated like `Items`.
        is_by_table = member == "Responses"
        return {
            name: with_items(each, change, "Items" if is_by_table else name) for name, each in tree.items()
        }
    return tree


def _is_well_formed(response: Any) -> bool:
    """Whether the rules can read a mock's response. One with a `NextToken` is left as it is."""
    if not isinstance(response, dict) or response.get(CURSORS[1]):
        return False
    has_types = all(isinstance(response.get(name, kind()), kind) for name, kind in _RESPONSE.items())
    return has_types and all(isinstance(each, list) for each in response.get("Responses", {}).values())


def _named(tree: Any) -> Any:
    """Replace the names of tables and indexes that a test has not set, and drop other members without a value."""
    if isinstance(tree, list):
        return list(map(_named, tree))
    if not isinstance(tree, dict):
        return tree
    found = {}
    for member, value in tree.items():
        if member in ("TableName", "IndexName"):
            name = value.rpartition(":table/")[2] if isinstance(value, str) else ""
            found[member] = name if _NAME.fullmatch(name) and PLACEHOLDER not in name else UNNAMED
        elif value is not None:
            # Items and attribute names are the user's data, in which a key such as `TableName` means nothing.
            is_data = member in (*_ITEM, "Keys", "ExpressionAttributeNames")
            found[member] = value if is_data else _named(value)
    return found


def is_typed_value(value: Any) -> bool:
    if not isinstance(value, dict) or len(value) != 1:
        return False
    ((code, content),) = value.items()
    if not isinstance(content, _CONTENTS.get(code, ())):
        return False
    if code in ("M", "L"):
        return all(map(is_typed_value, content.values() if code == "M" else content))
    return code != "N" or bool(_NUMBER.fullmatch(content))


def _kept(item: Any) -> Any:
    return item


def _typed_item(item: Any) -> Any:
    return typed_value(item if isinstance(item, dict) else {WRAPPED: item})["M"]


def typed_value(value: Any) -> Tree:
    match value:
        case dict():
            return {"M": {name: typed_value(each) for name, each in value.items()}}
        case list():
            return {"L": list(map(typed_value, value))}
        case bool():
            return {"BOOL": value}
        case int() | float():
            return {"N": str(value)}
        case str():
            return {"SS": []} if value == EMPTY_SET else {"S": value}
    return {"NULL": True}


def _plain_item(item: Tree) -> Any:
    plain = _plain({"M": item})
    return plain.get(WRAPPED, plain)


def _plain(value: Tree) -> Any:
    ((code, content),) = value.items()
    match code:
        case "M":
            return {name: _plain(each) for name, each in content.items()}
        case "L":
            return list(map(_plain, content))
        case "N":
            return int(content) if content.lstrip("-").isdecimal() else float(content)
    # Plain JSON has no sets, so a set can only be the empty one that `typed_value` has made.
    return {"SS": EMPTY_SET, "NULL": None}.get(code, content)
