"""The files of the console over HTTP: who gets them, and with which headers."""

import re

import pytest

from gateway.http.raw_client import Response, post, running
from trinamo.console.pages import ASSETS

HTML = "Accept: text/html,application/xhtml+xml,*/*;q=0.8"


async def get(path: str, *lines: str, host: str = "localhost:8000") -> Response:
    async with running(console=True) as site:
        request = "\r\n".join((f"GET {path} HTTP/1.1", f"Host: {host}", *lines)) + "\r\n\r\n"
        return await site.connect().ask(request.encode())


async def test_people_get_the_console_and_programs_the_health_check() -> None:
    page = await get("/", HTML)
    assert page.headers["content-type"].startswith("text/html")
    assert b"<title>Trinamo</title>" in page.body
    for accepted in ("Accept: */*", "User-Agent: curl", "Accept: application/json"):
        assert (await get("/", accepted)).body.startswith(b"healthy: dynamodb.")


async def test_the_browser_may_load_files_of_this_server_only() -> None:
    for path in ("/", "/console/app.js"):
        headers = (await get(path, HTML)).headers
        policy = headers["content-security-policy"]
        assert "default-src 'none'" in policy
        assert "unsafe" not in policy
        assert headers["x-content-type-options"] == "nosniff"


def test_no_file_names_another_site_or_writes_markup() -> None:
    for path in ASSETS.iterdir():
        text = path.read_text()
        assert re.findall(r"https?://(?!www\.w3\.org/2000/svg|localhost)\w+", text) == [], path.name
        assert re.findall(r"innerHTML|outerHTML|insertAdjacentHTML|document\.write|\beval\(", text) == [], (
            path.name
        )


async def test_every_file_that_the_page_names_is_served() -> None:
    text = b"".join(
        path.read_bytes() for path in ASSETS.iterdir() if path.suffix in {".html", ".js"}
    ).decode()
    named = set(re.findall(r"/console/[\w.]+", text)) | {
        f"/console/{name}" for name in re.findall(r'from "\./([\w.]+)"', text)
    }
    assert len(named) > 10
    for path in named:
        assert (await get(path)).status == 200, path


async def test_the_console_offers_the_verbs_that_have_a_label() -> None:
    module = (await get("/console/verbs.js")).body.decode()
    assert '"short_pages":["End pages early","items"]' in module
    assert '"delay":["Delay requests","ms"]' in module
    assert "crash" not in module


@pytest.mark.slow
async def test_every_imported_name_is_exported() -> None:
    modules = {path.name: path.read_text() for path in ASSETS.glob("*.js")}
    modules["verbs.js"] = (await get("/console/verbs.js")).body.decode()
    exported = {
        name: set(re.findall(r"^export (?:async )?(?:function\*?|class|const) (\w+)", text, re.MULTILINE))
        for name, text in modules.items()
    }
    for name, text in modules.items():
        for names, module in re.findall(r'^import \{([^}]+)\} from "\./([\w.]+)";', text, re.MULTILINE):
            imported = {each.strip() for each in names.split(",")} - {""}
            assert imported <= exported[module], f"{name} imports from {module}"
            for each in imported:
                assert len(re.findall(rf"\b{each}\b", text)) > 1, f"{name} does not use {each}"


@pytest.mark.parametrize(
    "path", ["/console/", "/console/nothing.js", "/console/../pages.py", "/console/%2e%2e/pages.py", "/x"]
)
async def test_nothing_else_is_served(path: str) -> None:
    assert (await get(path, HTML)).status == 404


async def test_the_console_may_call_the_api_by_an_address_and_other_pages_may_not() -> None:
    async with running() as site:
        for host, origin, status in (
            ("192.168.1.7:8000", "http://192.168.1.7:8000", 200),
            ("192.168.1.7:8000", "http://192.168.1.7:9000", 403),
            ("rebound.example.com:8000", "http://rebound.example.com:8000", 403),
        ):
            request = post(host=host, headers=(f"Origin: {origin}",))
            assert (await site.connect().ask(request)).status == status
