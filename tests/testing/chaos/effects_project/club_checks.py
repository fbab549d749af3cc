import io

import club
import pytest
from django.contrib.auth.models import Group
from django.core.cache import cache
from django.test import SimpleTestCase, TestCase


@pytest.fixture(autouse=True)
def totals():
    club.table.meta.client.create_table(
        TableName="totals",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    for name in ("members", "renewals", "dues"):
        club.table.put_item(Item={"id": name, "n": 1})
    yield
    club.table.delete()
    cache.clear()


def test_join(db, client, mailoutbox):
    Group.objects.create(name="chess")
    assert client.post("/join", {"names": io.BytesIO(b"ann bob")}).json() == {"added": 2}
    assert (Group.objects.count(), len(mailoutbox), cache.get("joins")) == (2, 1, 1)


def test_pay(db):
    Group.objects.create(name="chess")
    club.pay()


def test_renew(transactional_db):
    club.renew()
    assert Group.objects.count() == 1


class TestWithDatabase(TestCase):
    def test_dissolve(self):
        assert club.dissolve(Group.objects.create(name="go")) == 1


class TestWithoutDatabase(SimpleTestCase):
    def test_that_leaves_bound_methods_on_the_connection(self):
        assert club.urlpatterns
