"""Responds to the health checks that are written for DynamoDB Local. Most expect status 400 at `/`, where AWS responds with 200."""

from trinamo.gateway.http.requests import HttpRequest
from trinamo.gateway.http.responses import Answer
from trinamo.gateway.http.sigv4 import missing_token


def answer_probe(request: HttpRequest) -> Answer | None:
    # A browser still gets the console. Accept does not tell, because Java's HTTP client also asks for HTML.
    is_browser = (request.header(b"user-agent") or b"").startswith(b"Mozilla/")
    if request.method not in (b"GET", b"HEAD") or is_browser:
        return None
    if request.path == b"/":
        return Answer(400, missing_token().body(), b"application/x-amz-json-1.0")
    if request.path in (b"/shell", b"/shell/"):  # older versions had a web shell there
        return Answer(200, b"The console is at /\n", b"text/plain")
    return None
