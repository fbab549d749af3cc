import asyncio
import io

import library
import moto
import pytest
from fastapi.testclient import TestClient
from library import FORMATS


class Reader:
    seals = []  # noqa: RUF012  # the test fills it


@pytest.fixture(scope="session", autouse=True)
def aws():
    with moto.mock_aws():
        yield


def test_first_call():
    assert library.found_library() == 1


def test_lend():
    library.add_shelf("novels")
    Reader.seals.append(library.lend("novels"))
    assert Reader.seals == [b"\xff"]


def test_scan():
    library.add_shelf("scans")
    form = {"scan": (io.BytesIO(bytes(600_000)), "a.png"), "unread": (io.BytesIO(b"x"), "b.png")}
    with library.web.test_client().post("/scans", data=form) as response:
        assert response.json == {"size": 600_000}
        response.request.input_stream.close()


def test_text():
    library.add_shelf("texts")
    assert library.web.test_client().post("/texts", data=b"word").json == {"size": 4}


def test_film():
    library.add_shelf("films")
    assert TestClient(library.api).post("/films", files={"film": bytes(2_000_000)}).json() == [2_000_000, 1]


def test_map():
    library.add_shelf("maps")
    assert TestClient(library.api).post("/maps", files={"map": b"north"}).json() == 5


def test_fines():
    library.fine()
    library.fine_again()
    assert FORMATS == ["book"]


def test_reserve():
    async def main():
        await (await library.client_of_this_loop()).list_tables()
        await library.reserve()
        await (await library.client_of_this_loop()).close()

    library.add_shelf("reserved")
    asyncio.run(main())
