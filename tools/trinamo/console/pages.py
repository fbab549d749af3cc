"""The console: web pages for people, at `/` of the port that also serves the API.

    GET /                    `index.html`, if the client accepts `text/html`; SDKs and health checks do not
    GET /console/<file>      the files that it loads

1. The files are static and contain no data. The pages get all data from the API and from `/_trinamo/`, and have no other
   rights there than any client (docs/design/clients.md, rule 5).
2. The Content-Security-Policy permits only files of this server: no inline code, no other site, no frame around the page.
"""

from functools import lru_cache
from pathlib import Path
from typing import Final

import orjson

from trinamo.base.commands import DELETED_BY_RESET, KEPT_BY_RESET, STATE_DELETED_BY_RESET
from trinamo.faults import VERBS
from trinamo.faults.steps import STEPS
from trinamo.gateway.http.requests import HttpRequest
from trinamo.gateway.http.responses import Answer

ASSETS: Final = Path(__file__).parent / "assets"
_PREFIX: Final = b"/console/"
_TYPES: Final = {
    ".html": b"text/html; charset=utf-8",
    ".css": b"text/css; charset=utf-8",
    ".js": b"text/javascript; charset=utf-8",
    ".svg": b"image/svg+xml",
}
_HEADERS: Final = (
    b"Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self';"
    b" connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'\r\n"
    b"X-Content-Type-Options: nosniff\r\n"
    b"Referrer-Policy: same-origin\r\n"
    b"Cache-Control: no-cache\r\n"
    b"Vary: Accept\r\n"
)


def console_page(request: HttpRequest) -> Answer | None:
    """Return the answer to a GET request for a file of the console, None for every other request."""
    path = request.path
    if path == b"/":
        return _file("index.html") if b"text/html" in (request.header(b"accept") or b"") else None
    if path.startswith(_PREFIX):
        return _file(path.removeprefix(_PREFIX).decode("latin-1"))
    return None


@lru_cache(1)
def _names() -> frozenset[str]:
    return frozenset(path.name for path in ASSETS.iterdir())


@lru_cache(128)
def _read(name: str) -> Answer:
    path = ASSETS / name
    return Answer(200, path.read_bytes(), _TYPES[path.suffix], _HEADERS)


def _file(name: str) -> Answer | None:
    """Return a file. Only names of the folder are looked up, so that no path leads out of it."""
    if name == "verbs.js":
        return _verbs()
    return _read(name) if name in _names() else None


def _verbs() -> Answer:
    """Return a module with the faults that the console offers, and with what a reset removes. So neither is listed twice."""
    offered = {
        name: [verb.label, *verb.needs, *{"items"}.intersection(verb.fields)]
        for name, verb in VERBS.items()
        if verb.label
    }
    steps = {name: step.needs for name, step in STEPS.items()}
    reset = {"all": DELETED_BY_RESET, "state": STATE_DELETED_BY_RESET, "kept": KEPT_BY_RESET}
    module = b"export const VERBS = %b;\nexport const STEPS = %b;\nexport const RESET = %b;\n"
    return Answer(200, module % tuple(map(orjson.dumps, (offered, steps, reset))), _TYPES[".js"], _HEADERS)
