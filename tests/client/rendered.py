"""The requests that the client makes for a table, without a server."""

from trinamo.client.calls.item_requests import ItemRequests


def item_of(obj):
    """Return the item that a put sends."""
    return ItemRequests("t").for_put(obj).request["Item"]


def write_of(*changes, of, code="on", key=None, **parts):
    """Return the parameters of an update, before the client reads any item for it."""
    return ItemRequests("t", code=code).for_update(key or {"pk": "a"}, of, changes=changes, **parts).request
