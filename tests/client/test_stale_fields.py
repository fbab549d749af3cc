"""The client logs computed fields that can be stale, and private caches that it stores."""

from dataclasses import dataclass, field

import pytest

from client.releases.cases import Camel, Indexed, Line, Status
from trinamo.client import Add, Remove, Set
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec import losses
from trinamo.client.codec.codec import codec_for


@dataclass
class Cart:
    lines: list[Line]
    status: Status | str = "new"
    visits: int = field(init=False, default=0)
    _cache: dict = field(init=False, default_factory=dict)


@pytest.fixture(autouse=True)
def _forget_messages():
    losses.report.cache_clear()


@pytest.mark.parametrize(
    ("cls", "changes", "stale"),
    [
        (Line, [Add("price", 1)], ["Line.total"]),
        (Line | Cart, [Remove("price")], ["Line.total"]),
        (Cart, [Set("lines[0].price", 1)], ["Line.total"]),
        (Camel, [Set("homeAddress.zipCode", "22")], ["Camel.zipLength"]),
        (Indexed, [Set("status", "done")], ["Indexed.model_dump"]),
        (Line, [Set("price", 1), Set("total", 2)], []),
        (Cart, [Set("lines[0]", Line(1))], []),
    ],
)
def test_an_update_logs_once_what_it_can_leave_stale(caplog, cls, changes, stale):
    for _ in range(2):
        ItemRequests("carts").make(changes=changes, of=cls)
    assert all(name in message for name, message in zip(stale, caplog.messages, strict=True))


def test_a_read_logs_a_stored_value_that_differs_from_the_computed_one(caplog):
    load = codec_for().loader(Line)
    load({"price": {"N": "2"}, "total": {"N": "4"}})
    assert not caplog.messages
    assert load({"price": {"N": "3"}, "total": {"N": "4"}}).total == 4
    assert "Line.total differs" in caplog.text


def test_a_private_cache_and_an_ambiguous_value_are_logged(caplog):
    assert "_cache" in codec_for().item(Cart([], "open"))
    ambiguous, private = caplog.messages
    assert "is read back as a Status" in ambiguous
    assert "Cart._cache is stored" in private
