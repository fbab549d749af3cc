"""The tests of the shop. They have few items, few assertions and random IDs. It runs under the name `test_shop.py`."""

import os
import time
from pathlib import Path

import adapter
import benign
from adapter import item, send

import shop


def new(sk, **attributes):
    pk = attributes.pop("pk", None) or os.urandom(4).hex()
    send("PutItem", Item=item(pk=pk, sk=sk, **attributes))
    return pk


def two_orders():
    return new("b", pk=new("a", phase="open"), phase="open")


def test_one_order():
    assert shop.orders_of(new("a")) == ["a"]


def test_two_orders():
    assert shop.orders_of(two_orders()) == ["a", "b"]


def test_open_orders():
    new("a", phase="open")
    shop.open_orders()


def test_count_orders():
    assert shop.count_orders(new("a")) == 1


def test_import():
    shop.import_products(["tea"])


def test_products():
    assert len(shop.products([new("product"), new("product")])) == 2


def test_sign_up():
    shop.sign_up("ann@example.com")
    try:
        shop.sign_up("ann@example.com")
    except shop.Refused:
        return
    raise AssertionError


def test_close_team():
    new("member", email=new("team", members=1))
    try:
        shop.close_team(send("Scan", IndexName="by-email")["Items"][0]["email"]["S"])
    except shop.Refused:
        return
    raise AssertionError


def test_take():
    shop.take(new("product", stock=5))


def test_describe():
    shop.describe(new("product", stock=9), "green")


def test_redeem():
    shop.redeem(new("coupon"))


def test_withdraw():
    shop.withdraw(new("wallet", cents=500), 20)


def test_address():
    shop.add_address("ann")


def test_credit():
    shop.credit(new("wallet", cents=500), 20, "payment")


def test_rename():
    assert shop.rename(new("user", known_as="Ann"), "Anne") == "Anne"


def test_audit():
    shop.audit("ann")


def test_name():
    shop.reserve_name("ann")


def test_too_many_phones():
    try:
        shop.add_phone(new("phone 1", pk=new("phone 0")))
    except shop.Refused:
        return
    raise AssertionError


def test_ship():
    new("a", phase="open")
    shop.ship_orders()


def test_gift():
    shop.claim_gift(new("gift"))


def test_order():
    shop.order("ann")


def test_session():
    shop.owner_of(new("session", holder="ann", ends=int(time.time()) + 86_400))


def test_log_in():
    new("user", email="bob@example.com")
    benign.log_in("bob@example.com")


def test_clear_cart():
    benign.clear_cart(new("b", pk=new("a")))


def test_page():
    assert len(benign.page_of(two_orders())[0]) == 2


def test_count_pages():
    assert benign.count_pages(two_orders()) == 1


def test_raw_page():
    assert benign.raw_page(two_orders())["Count"] == 2


def test_first_order():
    assert benign.first_order(two_orders()) == "a"


def test_few_orders():
    assert benign.few_orders(two_orders()) == 2


def test_profile():
    assert benign.profile(new("user"))


def test_settings():
    benign.ensure_settings("ann")


def test_number():
    assert benign.next_number() == "1"


def test_title():
    benign.set_title(new("user"), "Dr")


def test_cache():
    assert benign.rate_of("eur") == "miss"


def test_card():
    benign.add_card("ann")


def test_try_import():
    benign.try_import("tea")


def test_own_requests():
    two_orders()
    assert send("Scan")["Count"] == 2


def _count_execution():
    with Path("executions").open("a") as file:
        file.write("x")
        return file.tell()


def failing():
    test_two_orders()
    raise AssertionError


def flaky():
    shop.orders_of(two_orders())
    assert _count_execution() in (1, 2, 3)


def unlucky():
    """Its random key differs only in digits between the two undisturbed executions."""
    number = _count_execution()
    os.urandom = lambda _: bytes([number if number < 3 else 0xA0 + number])
    shop.order("ann")


def hanging():
    if len(shop.orders_of(two_orders())) != 2:
        time.sleep(600)


def faulted():
    adapter.control("POST", "faults", verb="throttle", sandbox=adapter._state["sandbox"], count=1)
    test_two_orders()


def signing_up():
    shop.sign_up("ann@example.com")


def looking():
    if send("Scan")["Count"]:
        Path("leaked").touch()


def own_table():
    adapter._state["table"] = os.urandom(9).hex()
    send(
        "CreateTable",
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
        AttributeDefinitions=[{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "sk")],
        BillingMode="PAY_PER_REQUEST",
    )
    test_take()


def missing():
    benign.profile("nobody")


def describing():
    send("DescribeTable")


def changing():
    two_orders()
    send("Scan", FilterExpression=f"attribute_exists({'x' * _count_execution()})")


def counting():
    """It fails unless the tables are restored between executions."""
    assert benign.next_number() == "1"
    test_two_orders()


def resetting():
    counting()
    adapter.control("POST", "reset")


adapter.main(globals())
