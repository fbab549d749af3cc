"""The private names of Starlette and Django, with which chaos restores a request and a test database.

Chaos may call a view several times with the same request object. The first call uses up the request's body and its uploads, so
both must be rewound before each repeat. Chaos also asks whether a Django connection is in a transaction of the application,
which may hold locks.
"""

from typing import Any, Final

_POSITION: Final = "trinamo_position"


def has_body(connection: Any) -> bool:
    """Whether a Starlette connection is an HTTP request, and not a WebSocket."""
    return hasattr(connection, "_stream_consumed")


def record_body(request: Any) -> None:
    """Record the messages that a Starlette request receives, so that a repeat can receive them again.

    The position in that record is an attribute of the request. So chaos rewinds it when it restores the request's attributes.
    """
    attributes, original = vars(request), request.receive
    messages: list[Any] = []

    async def receive() -> Any:
        position = attributes[_POSITION]
        if position == len(messages):
            messages.append(await original())
        attributes[_POSITION] = position + 1
        return messages[position]

    # Starlette reads a request's messages by calling its `_receive`.
    if _POSITION not in attributes:  # a dependency and its view get the same request
        attributes.update({"_receive": receive, _POSITION: 0})


def uploads_of(request: Any) -> list[Any]:
    """Return the files that the framework has parsed so far."""
    attributes = vars(request)
    if (form := attributes.get("_form")) is not None:  # Starlette
        return [each.file for _, each in form.multi_items() if not isinstance(each, str)]
    files: Any = attributes.get("files", attributes.get("_files"))  # Werkzeug, Django
    if not hasattr(files, "lists"):
        return []
    return [each for _, uploads in files.lists() for each in uploads]


def is_in_application_transaction(connection: Any) -> bool:
    """Whether a Django connection has an open atomic block, besides those of `TestCase`. Before Django 4.1, every block counts."""
    if not hasattr(connection, "atomic_blocks"):
        return bool(connection.in_atomic_block)
    return not all(getattr(each, "_from_testcase", False) for each in connection.atomic_blocks)
