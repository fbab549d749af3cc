"""Both tests pass. With `--dynamodb-chaos`, they reveal the race in seats.py."""

import pytest
import seats

SHOWS = {
    "TableName": "shows",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
pytestmark = pytest.mark.dynamodb(tables=[SHOWS])


def test_a_booking_takes_a_seat():
    seats.open_show("hamlet", 3)
    assert seats.book("hamlet") == 2


def test_a_full_show_is_sold_out():
    seats.open_show("hamlet", 0)
    with pytest.raises(seats.SoldOut):
        seats.book("hamlet")
