"""Chaos examines the code behind a project's decorators and middleware, and respects the locks of middleware."""

import pytest

from testing.chaos.chaos_runs import installed, run
from testing.chaos.test_restored_state import DJANGO
from testing.fresh_project import write

pytestmark = pytest.mark.slow

SEATS = """
import contextlib, functools, boto3

@functools.cache
def table():
    return boto3.resource("dynamodb").Table("seats")

def read(row):
    return int(table().get_item(Key={"id": row}, ConsistentRead=True)["Item"]["taken"])

def write(row, taken):
    table().put_item(Item={"id": row, "taken": taken})

@contextlib.contextmanager
def locked():
    table().put_item(Item={"id": "lock"}, ConditionExpression="attribute_not_exists(id)")
    yield
    table().delete_item(Key={"id": "lock"})
"""
SETUP = """
import pytest
import app, seats, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("seats")])

@pytest.fixture(autouse=True)
def rows():
    for row in "abcd":
        seats.write(row, 1)
"""


def examine(folder, app, tests):
    """Return the output, and the tests that have a confirmed race."""
    write(folder, {"seats.py": SEATS, "app.py": app, "test_app.py": SETUP + tests})
    done = run(
        folder, "--dynamodb-chaos-only=race,swallowed_error", "-p", "no:django", "-W", "ignore:Using `httpx`"
    )
    assert "failed in the run for chaos" not in done.output, done.output
    assert "did not examine" not in done.output, done.output
    races = (each for each in done.findings if each.confirmed and "race" in each.kinds)
    return done.output, {test for each in races for test in each.tests}


COMMANDS = """
import seats

def dispatch(command, rows):
    return command(rows)

def copy(rows):
    seats.write(rows[1], seats.read(rows[0]))

def book(rows):
    for row in rows:
        seats.write(row, seats.read(row) + 1)
"""
COMMAND_TESTS = """
def test_copy():
    app.dispatch(app.copy, "ab")

def test_book():
    app.dispatch(app.book, map(str.lower, "C"))
"""


def test_a_shared_dispatcher_and_helper_hide_no_site(tmp_path):
    output, races = examine(tmp_path, COMMANDS, COMMAND_TESTS)
    assert races == {"test_book"}, output
    assert "GetItem at seats.py:9, called from app.py:5 (via app.py:12)" in output


UNIT_OF_WORK = """
import contextvars, seats

pending = contextvars.ContextVar("pending")
unset = contextvars.ContextVar("unset")

def commit():
    while pending.get():
        row = pending.get().pop()
        seats.write(row, seats.read(row) + 1)
"""
COMMIT_TEST = """
def test_commit():
    app.pending.set(["a"])
    app.commit()
    assert not app.pending.get()
"""


def test_each_repeat_gets_the_list_in_a_context_variable(tmp_path):
    output, races = examine(tmp_path, UNIT_OF_WORK, COMMIT_TEST)
    assert races == {"test_commit"}, output
    assert "reran whole tests" not in output


DJANGO_APP = """
import django, seats
from django.conf import settings
from django.http import JsonResponse
from django.urls import path

class Guard:
    def __init__(self, get_response):
        self.get_response = get_response

    def __call__(self, request):
        if request.path != "/locked":
            return self.get_response(request)
        with seats.locked():
            return self.get_response(request)

def copy(request):
    seats.write("d", seats.read("c"))
    return JsonResponse({})

def book(request):
    seats.write(request.POST["row"], seats.read(request.POST["row"]) + 1)
    return JsonResponse({})

def missing(request):
    seats.read("z")

urlpatterns = [path("copy", copy), path("book", book), path("locked", book), path("missing", missing)]
settings.configure(ROOT_URLCONF="app", MIDDLEWARE=["app.Guard"], ALLOWED_HOSTS=["*"], SECRET_KEY="none")
django.setup()
"""
DJANGO_TESTS = """
from django.test import Client

def test_book():
    assert Client().post("/copy").status_code == 200
    with pytest.raises(KeyError):
        Client().get("/missing")
    assert Client().post("/book", {"row": "a"}).status_code == 200

def test_locked():
    assert Client().post("/locked", {"row": "b"}).status_code == 200
"""


def test_each_request_behind_a_middleware_of_django_is_repeated(tmp_path, cache, monkeypatch):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "django", DJANGO)))
    output, races = examine(tmp_path, DJANGO_APP, DJANGO_TESTS)
    assert races == {"test_book"}, output
    assert "reran whole tests" not in output


ASGI_APP = """
import fastapi, seats
from starlette.middleware.base import BaseHTTPMiddleware

def passing(app):
    async def call(scope, receive, send):
        await app(scope | {"theater": "north"}, receive, send)
    return call

def reading(app):
    async def call(scope, receive, send):
        await app(scope | {"limit": seats.read("d")}, receive, send)
    return call

class Dispatching(BaseHTTPMiddleware):
    async def dispatch(self, request, call_next):
        request.state.limit = seats.read("d")
        return await call_next(request)

def locking(app):
    async def call(scope, receive, send):
        with seats.locked():
            await app(scope, receive, send)
    return call

def behind(middleware):
    api = fastapi.FastAPI()
    api.add_middleware(middleware)

    @api.post("/book")
    async def book(request: fastapi.Request):
        row = await request.json()
        seats.write(row, seats.read(row) + 1)
        return row

    return api
"""
ASGI_TEST = """
from fastapi.testclient import TestClient

def test_book():
    assert TestClient(app.behind(app.{})).post("/book", json="a").json() == "a"
"""


@pytest.mark.parametrize(
    "middleware",
    [
        pytest.param("passing", marks=pytest.mark.soak),
        pytest.param("reading", marks=pytest.mark.soak),
        "Dispatching",
        "locking",
    ],
)
def test_a_view_behind_an_asgi_middleware_is_examined(tmp_path, middleware):
    output, races = examine(tmp_path, ASGI_APP, ASGI_TEST.format(middleware))
    assert races == (set() if middleware == "locking" else {"test_book"}), output
    if middleware == "passing":
        assert "reran whole tests" not in output
    assert ("an ASGI middleware" in output) == (middleware in ("reading", "locking")), output
