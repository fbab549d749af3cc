"""Chaos repeats a view behind a real server, although the request's body arrives after its headers."""

import pytest

from testing.chaos.chaos_runs import installed
from testing.chaos.stock_project import APP, CONFTEST, FLAGS
from testing.fresh_project import pytest_run, write

pytestmark = [pytest.mark.slow, pytest.mark.network]

VIEW = """
from starlette.applications import Starlette
from starlette.responses import Response
from starlette.routing import Route

async def order(request):
    body = await request.body()
    sell()
    return Response(str(len(body)))

site = Starlette(routes=[Route("/", order, methods=["POST"])])
"""
TEST = """
import app, pytest, socket, threading, urllib.request, uvicorn

@pytest.fixture(scope="session")
def url():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        server = uvicorn.Server(uvicorn.Config(app.site, ws="none", log_config=None))
        thread = threading.Thread(target=server.run, args=([listener],))
        thread.start()
        yield f"http://127.0.0.1:{listener.getsockname()[1]}"
        server.should_exit = True
        thread.join()

def test_order(url):
    with urllib.request.urlopen(url, bytes(1_000_000)) as response:  # more than the server reads at once
        assert response.read() == b"1000000"
"""


def test_a_view_whose_body_arrives_late_is_examined(tmp_path, cache, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "uvicorn", ["uvicorn==0.50.0"])))
    write(tmp_path, {"app.py": APP + VIEW, "conftest.py": CONFTEST, "test_app.py": TEST})
    output = pytest_run(tmp_path, *FLAGS)
    assert ": confirmed:" in output, output
    assert "failed in the run for chaos" not in output
