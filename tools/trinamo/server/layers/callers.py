"""The header `Trinamo-Caller`, in which a test adapter says who sends a request (docs/testing/sandboxes.md#the-caller-header).

The header never fails a request. A field that is malformed is ignored, and the first one is logged.
"""

import functools
import re
from typing import Any, Final
from urllib.parse import parse_qsl, urlencode

from trinamo.base.log import Logger
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
from trinamo.gateway.http.protocol import ApiRequest

HEADER: Final = "Trinamo-Caller"
HEADER_SIZE_MAX: Final = 16_384  # room for a long name and `LINES_MAX` long paths, percent-encoded
TEXT_SIZE_MAX: Final = 1_000  # characters of a field, as for the name of a sandbox
LINES_MAX: Final = 16
ACCEPTED_MAX: Final = 32

# The shortest path wins, since the name of a function may contain anything. A Windows drive has no digits after its colon.
_LINE: Final = re.compile(r"(.+?):([0-9]{1,9})(?::(.*))?", re.DOTALL)
_NUMBER: Final = re.compile(r"[0-9]{1,15}")
_CONTROL: Final = re.compile(r"[\x00-\x1f\x7f-\x9f]")

_log = Logger("trinamo.callers")
_has_warned = False


def header_of(sender: Sender) -> str:
    """Return the value of the header that declares a sender."""
    lines = [f"{each}:{each.function}".removesuffix(":") for each in sender.lines[:LINES_MAX]]
    fields = [
        ("test", sender.test[:TEXT_SIZE_MAX]),
        ("call", sender.call),
        ("test-code", "1" if sender.is_test_code else ""),
        ("retries-off", "1" if sender.retries_off else ""),
        ("watches-effects", "1" if sender.watches_effects else ""),
        ("may-hold-lock", "1" if sender.may_hold_lock else ""),
        *(("accept", name) for name in sorted(sender.accepted)),
        ("spare", ",".join(sorted(sender.exempt_kinds))),
        *(("at", line) for line in lines),
    ]
    return urlencode([field for field in fields if field[1]])


def declared_sender(request: ApiRequest) -> Sender:
    """Return the sender of a request. If the header names no test, the test is the name of the request's sandbox."""
    return read_sender(request.caller_header, request.sandbox_name)


def read_sender(header: bytes, sandbox_name: str | None) -> Sender:
    return _read(header[: HEADER_SIZE_MAX + 1], sandbox_name or "")


def as_field(text: str) -> str:
    """Return a text as the server reads it from a field of the header."""
    return _CONTROL.sub(" ", text[:TEXT_SIZE_MAX])


def with_callers(shown: dict[str, Any]) -> dict[str, Any]:
    """Replace the caller header of each request of the log with its test and its lines."""
    for entry in shown["requests"]:
        sender = read_sender(entry.pop("caller_header", "").encode("latin-1"), entry.get("test"))
        if sender.test:
            entry["test"] = sender.test
        if sender.lines:
            entry["lines"] = list(map(str, sender.lines))
    return shown


@functools.lru_cache(64)  # each layer asks, and a loop sends the same header again
def _read(header: bytes, sandbox_name: str) -> Sender:
    if len(header) > HEADER_SIZE_MAX:
        _warn_once(f"it has more than {HEADER_SIZE_MAX:,} bytes, so its last fields are ignored")
        header = header.rpartition(b"&")[0]
    fields: dict[str, list[str]] = {}
    for name, value in parse_qsl(header.decode(errors="replace")):
        fields.setdefault(name, []).append(as_field(value))
    if not fields and b"=" not in header and header.strip():
        _warn_once("it does not have the form name=value&name=value")
    return Sender(
        test=fields.get("test", [sandbox_name])[0],
        call=fields.get("call", [""])[0],
        lines=tuple(filter(None, map(_location, fields.get("at", [])[:LINES_MAX]))),
        is_test_code=_choice(fields, "test-code", "1", "0") == "1",
        trigger=fields.get("trigger", [""])[0],
        accepted=frozenset(fields.get("accept", [])[:ACCEPTED_MAX]),
        retries_off=_choice(fields, "retries-off", "1", "0") == "1",
        repeats_calls=_choice(fields, "repeats-calls", "1", "0") == "1",
        warning=fields.get("warning", [""])[0],
        run=_number(fields, "run"),
        caller=_choice(fields, "caller", "B", "A"),
        waited_s=_number(fields, "waited-ms") / 1000,
        variables=tuple(fields.get("variable", ())),
        exempt_kinds=frozenset(filter(None, fields.get("spare", [""])[0].split(","))),
        watches_effects=_choice(fields, "watches-effects", "1", "0") == "1",
        may_hold_lock=_choice(fields, "may-hold-lock", "1", "0") == "1",
    )


def _choice(fields: dict[str, list[str]], name: str, other: str, default: str) -> str:
    [text, *_] = fields.get(name, [default])
    if text in (other, default):
        return text
    _warn_once(f"{name} must be {other} or {default}, not {text!r:.64}")
    return default


def _number(fields: dict[str, list[str]], name: str) -> int:
    [text, *_] = fields.get(name, ["0"])
    if _NUMBER.fullmatch(text):
        return int(text)
    _warn_once(f"{name} must be an integer of at least 0, not {text!r:.64}")
    return 0


def _location(text: str) -> Location | None:
    if (found := _LINE.fullmatch(text)) is None or not int(found[2]):
        _warn_once(f"at must be path:line or path:line:function, not {text!r:.64}")
        return None
    return Location(found[1], int(found[2]), found[3] or "")


def _warn_once(problem: str) -> None:
    global _has_warned
    if not _has_warned:
        _has_warned = True
        _log.warning(f"part of a {HEADER} header ignored", problem=problem)
