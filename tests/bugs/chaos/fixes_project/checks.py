"""One ordinary test for each faulty function. The same test runs the function's fixed versions."""

import time
from unittest.mock import Mock

import boto3
import pytest
from app import batches, failures, items, pages, races, retries, stale_data
from app.common import Refused, key
from functions import handlers

SCHEMA = {
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", "email")],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-email",
            "KeySchema": [{"AttributeName": "email", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
db = boto3.resource("dynamodb")
west = boto3.resource("dynamodb", region_name="us-west-2")


def fixes(kind, faulty, *fixed):
    """Run a test with each function. The ID of the test says what chaos must find."""
    cases = [pytest.param(function, id=f"fixed-{function.__name__}") for function in fixed]
    return pytest.mark.parametrize("function", [pytest.param(faulty, id=f"{kind}-{faulty.__name__}"), *cases])


def load(table, pk):
    return table.get_item(Key=key(pk)).get("Item")


def add_markers(table):
    markers = db.create_table(TableName=f"{table.name}.markers", **SCHEMA)
    ttl = {"Enabled": True, "AttributeName": "expires"}
    db.meta.client.update_time_to_live(TableName=markers.name, TimeToLiveSpecification=ttl)


@pytest.fixture
def table(dynamodb_url, request):
    """Chaos learns from all requests for a table, so each test has its own."""
    return db.create_table(TableName=request.node.name.replace("[", ".").rstrip("]"), **SCHEMA)


@fixes("race", races.withdraw, races.withdraw_in_an_expression)
def test_withdraw(table, function):
    table.put_item(Item=key("ann") | {"balance": 100})
    function(table, "ann", 30)
    assert load(table, "ann")["balance"] == 70


@fixes("race", races.spend, races.spend_in_a_loop)
def test_spend(table, function):
    table.put_item(Item=key("ann") | {"balance": 100})
    assert function(table, "ann", 30) == 70


@fixes("race", races.double, races.double_with_a_version)
def test_double(table, function):
    table.put_item(Item=key("ann") | {"balance": 100, "version": 1})
    function(table, "ann")
    assert load(table, "ann")["balance"] == 200


@fixes("race", races.comment, races.comment_with_list_append)
def test_comment(table, function):
    table.put_item(Item=key("post") | {"remarks": ["First"]})
    function(table, "post", "Nice")
    assert load(table, "post")["remarks"] == ["First", "Nice"]


@fixes("race", races.pin, races.pin_if_it_exists)
def test_pin(table, function):
    table.put_item(Item=key("note") | {"body": "Hello"})
    function(table, "note")
    assert load(table, "note")["pinned"]
    races.discard(table, "note")


@fixes("race", races.register, races.register_with_a_request_id)
def test_register(table, function):
    function(table, "shop", "ann")
    assert load(table, "shop")["owner"] == "ann"


@fixes("race", races.take_lease, races.take_lease_if_free)
def test_take_lease(table, function):
    function(table, "job", "ann")
    assert load(table, "job")["owner"] == "ann"


@fixes("race", races.earn, races.earn_with_a_lock)
def test_earn(table, function):
    table.put_item(Item=key("ann") | {"points": 100})
    function(table, "ann", 30)
    assert load(table, "ann")["points"] == 130


@fixes("race", races.attend, races.attend_in_place)
def test_attend(table, function):
    table.put_item(Item=key("party") | {"guests": ["bob"]})
    function(table, "party", "ann")
    assert load(table, "party")["guests"] == ["bob", "ann"]


@fixes("race", races.redeem, races.redeem_with_a_request_id)
def test_redeem(table, function):
    table.put_item(Item=key("coupon"))
    function(table, "coupon", "ann")
    assert load(table, "coupon")["spender"] == "ann"


@fixes("race", races.book_room, races.book_room_with_a_version)
def test_book_room(table, function):
    function(table, "attic", 9, 11)
    with pytest.raises(Refused):
        function(table, "attic", 10, 12)


@fixes("race", races.issue_receipt, races.issue_receipt_with_gaps, races.issue_receipt_from_a_read)
def test_issue_receipt(table, function):
    table.put_item(Item=key("receipts") | {"latest": 4})
    assert function(table, "ann") == 5


@fixes("race", races.tag_and_reward)
def test_tag_and_reward(table, function):
    """It adds to a set before its read, which is no increment."""
    table.put_item(Item=key("ann") | {"balance": 3})
    function(table, "ann", "new")
    assert load(table, "ann")["balance"] == 10


@fixes("race", races.tally_under_a_lock, races.tally_under_a_real_lock)
def test_tally(table, function):
    table.put_item(Item=key("tally") | {"points": 3})
    function(table, 4)
    assert load(table, "tally")["points"] == 7


@fixes("race", races.add_label, races.add_one_label)
def test_add_label(table, function):
    table.put_item(Item=key("photo") | {"labels": {"sea"}})
    function(table, "photo", "sun")
    assert load(table, "photo")["labels"] == {"sea", "sun"}


@fixes("race", races.remove_label, races.remove_one_label)
def test_remove_label(table, function):
    table.put_item(Item=key("photo") | {"labels": {"sea", "sun", "sand"}})
    function(table, "photo", "sun")
    assert load(table, "photo")["labels"] == {"sea", "sand"}


@fixes("race", races.rate, races.rate_with_one_key)
def test_rate(table, function):
    table.put_item(Item=key("film") | {"ratings": {"bob": 2}})
    function(table, "film", "ann", 5)
    assert load(table, "film")["ratings"] == {"ann": 5, "bob": 2}


@fixes("race", races.amend, races.amend_from_one_read)
def test_amend(table, function):
    table.put_item(Item=key("plan") | {"body": {"title": "Plan", "state": "draft"}, "version": 1})
    function(table, "plan", "state", "final")
    assert load(table, "plan")["body"] == {"title": "Plan", "state": "final"}


@fixes("race", races.retitle, races.retitle_in_place)
def test_retitle(table, function):
    table.put_item(Item=key("post") | {"title": "Draft", "body": "Hello", "version": 1})
    function(table, "post", "News")
    assert load(table, "post")["title"] == "News"


@fixes("race", races.assign, races.assign_if_free)
def test_assign(table, function):
    table.put_item(Item=key("ticket"))
    assert function(table, "ticket", "ann")


@fixes("race", races.enroll, races.enroll_with_a_count)
def test_enroll(table, function):
    for student in "ann", "bob", "eve":
        function(table, "math", student)
    assert "Item" in table.get_item(Key=key("math", "eve"))


@fixes(
    "stale_reads",
    stale_data.set_theme,
    stale_data.set_theme_and_read_consistently,
    stale_data.set_theme_and_return_values,
)
def test_set_theme(table, function):
    table.put_item(Item=key("ann") | {"theme": "light"})
    assert function(table, "ann", "dark") == "dark"


@fixes("stale_reads", stale_data.award, stale_data.award_in_an_expression)
def test_award(table, function):
    table.put_item(Item=key("ann") | {"score": 0})
    function(table, "ann", 5)
    function(table, "ann", 7)
    assert load(table, "ann")["score"] == 12


@fixes("index_lag", stale_data.sign_up, stale_data.sign_up_with_a_marker)
def test_sign_up(table, function):
    function(table, "ann", "ann@example.com")
    with pytest.raises(Refused):
        function(table, "bob", "ann@example.com")


@fixes("index_lag", stale_data.invite, stale_data.invite_with_a_counter)
def test_invite(table, function):
    function(table, "first", "ann@example.com")
    function(table, "second", "ann@example.com")
    with pytest.raises(Refused):
        function(table, "third", "ann@example.com")


@fixes("index_lag", stale_data.welcome, stale_data.welcome_with_a_lock)
def test_welcome(table, function):
    """It writes an item that it has read from a GSI, which has no ConsistentRead."""
    for user in "ann", "bob":
        table.put_item(Item=key(user) | {"email": f"{user}@example.com", "phase": "new"})
    assert function(table, "ann@example.com")
    stale_data.block(table, "bob")
    assert not function(table, "bob@example.com")


@fixes("index_lag", stale_data.subscribe, stale_data.subscribe_and_read_the_table)
def test_subscribe(table, function):
    assert function(table, "ann", "ann@example.com")["pk"] == "ann"


@fixes("replica_lag", stale_data.publish, stale_data.publish_in_one_region)
def test_publish(table, function):
    table.update(ReplicaUpdates=[{"Create": {"RegionName": "us-west-2"}}])
    assert function(table, west.Table(table.name), "home", "Hello") == "Hello"


@pytest.mark.parametrize("function", [stale_data.publish_to_a_strong_table], ids=["fixed"])
def test_publish_with_strong_consistency(table, function):
    replicas = [{"Create": {"RegionName": region}} for region in ("us-east-2", "us-west-2")]
    table.update(ReplicaUpdates=replicas, MultiRegionConsistency="STRONG")
    assert function(table, west.Table(table.name), "home", "Hello") == "Hello"


def store_with_ttl(table, item):
    ttl = {"Enabled": True, "AttributeName": "expires"}
    table.meta.client.update_time_to_live(TableName=table.name, TimeToLiveSpecification=ttl)
    table.put_item(Item=item | {"expires": int(time.time()) + 3600})


@fixes("expired_item", stale_data.user_of, stale_data.user_of_live_session)
def test_user_of(table, function):
    store_with_ttl(table, key("token") | {"user": "ann"})
    assert function(table, "token") == "ann"


@fixes("expired_item", stale_data.accept_offer, stale_data.accept_live_offer)
def test_accept_offer(table, function):
    store_with_ttl(table, key("offer"))
    function(table, "offer", "ann")
    assert load(table, "offer")["buyer"] == "ann"


@fixes("lost_answer", retries.deposit, retries.deposit_in_a_transaction, retries.deposit_with_an_id)
def test_deposit(table, function):
    function(table, "ann", 30)
    assert load(table, "ann")["balance"] == 30


@fixes("lost_answer", retries.view, retries.view_in_a_transaction)
def test_view(table, function):
    function(table, "home")
    assert load(table, "home")["visits"] == 1


@fixes("lost_answer", retries.debit, retries.debit_in_a_transaction)
def test_debit(table, function):
    table.put_item(Item=key("ann") | {"balance": 100})
    function(table, "ann", 30)
    assert load(table, "ann")["balance"] == 70


@fixes("lost_answer", retries.admit, retries.admit_in_a_transaction)
def test_admit(table, function):
    table.put_item(Item=key("gate") | {"guests": 4})
    function(table, "gate")
    assert load(table, "gate")["guests"] == 5


@fixes("lost_answer", retries.top_up, retries.top_up_from_a_read)
def test_top_up(table, function):
    table.put_item(Item=key("ann") | {"balance": 100})
    assert function(table, "ann", 30) == 130


@fixes("lost_answer", retries.log_hours, retries.log_hours_in_a_transaction)
def test_log_hours(table, function):
    table.put_item(Item=key("case") | {"hours": 5, "version": 1})
    function(table, "case", 3)
    assert load(table, "case")["hours"] == 8


@fixes("lost_answer", retries.number_invoice, retries.number_invoice_from_a_read)
def test_number_invoice(table, function):
    table.put_item(Item=key("invoices") | {"latest": 4})
    assert function(table, "ann") == 5


@fixes("lost_answer", retries.draw_ticket, retries.draw_ticket_with_gaps)
def test_draw_ticket(table, function):
    assert function(table) == 1


@fixes("lost_answer", retries.refund, retries.refund_with_one_token)
def test_refund(table, function):
    function(table, "ann", 30)
    assert load(table, "ann")["balance"] == 30


@fixes("lost_answer", retries.credit, retries.refund_with_one_token)
def test_credit(table, function):
    function(table, "ann", 30)
    assert load(table, "ann")["balance"] == 30


@fixes("lost_answer", retries.run_job, retries.run_job_with_a_request_id)
def test_run_job(table, function):
    function(table, "job")
    assert load(table, "job")["outcome"] == "done"


@fixes("duplicate_records", retries.count_sales, retries.count_sales_with_markers)
def test_count_sales(table, function, dynamodb_cluster):
    add_markers(table)
    table.update(StreamSpecification=STREAM)
    trigger = dynamodb_cluster.trigger(table.name, lambda event: function(table, event))
    for sale in "first", "second":
        table.put_item(Item=key("sale", sale))
    trigger.caught_up()
    assert load(table, "totals")["sales"] == 2


@fixes("duplicate_records", retries.audit_sales, retries.audit_sales_by_event_id)
def test_audit_sales(table, function, dynamodb_cluster):
    table.update(StreamSpecification=STREAM)
    trigger = dynamodb_cluster.trigger(table.name, lambda event: function(table, event))
    table.put_item(Item=key("sale", "first"))
    trigger.caught_up()
    assert table.scan()["Count"] == 2


@fixes("half_done", retries.found_team, retries.found_team_in_a_transaction)
def test_found_team(table, function):
    function(table, "red", "ann")
    assert "Item" in table.get_item(Key=key("ann", "red"))


@fixes("overwritten_item", items.create_shop, items.create_shop_if_new, items.create_or_update_shop)
def test_create_shop(table, function):
    assert function(table, "bakery", "ann") == {"statusCode": 201}


@fixes("overwritten_item", items.create_blog, items.create_blog_in_a_transaction)
def test_create_blog(table, function):
    assert function(table, "travels", "ann") == {"statusCode": 201}


@fixes("growing_item", items.follow, items.follow_with_an_item, items.follow_up_to_a_limit)
def test_follow(table, function):
    table.put_item(Item=key("ann") | {"followers": {"eve"}})
    function(table, "ann", "bob")
    assert "bob" in str(table.scan()["Items"])


@fixes("partial_item", items.finish, items.finish_if_it_exists)
def test_finish(table, function):
    table.put_item(Item=key("task") | {"title": "Shop"})
    function(table, "task")
    assert load(table, "task")["done"]
    races.discard(table, "task")


@fixes("never_expires", items.open_session, items.open_session_in_seconds)
def test_open_session(table, function):
    store_with_ttl(table, key("other"))
    function(table, "token")
    assert load(table, "token")


def fill_cart(table):
    for sku, price in ("ink", 10), ("pen", 20), ("tea", 30):
        table.put_item(Item=key("cart", sku) | {"price": price})


@fixes("short_pages", pages.total, pages.total_in_a_loop, pages.total_with_a_paginator)
def test_total(table, function):
    fill_cart(table)
    assert function(table, "cart") == 60


@fixes("short_pages", pages.select_total, pages.select_total_in_a_loop)
def test_partiql_total(table, function):
    fill_cart(table)
    assert function(table, "cart") == 60


@fixes("empty_pages", pages.costly, pages.costly_of_all_pages)
def test_costly(table, function):
    fill_cart(table)
    assert function(table, "cart") == ["pen", "tea"]


@fixes("empty_pages", pages.select_costly, pages.select_costly_of_all_pages)
def test_partiql_costly(table, function):
    fill_cart(table)
    assert function(table, "cart") == ["pen", "tea"]


@fixes("unprocessed_items", batches.stock, batches.stock_in_chunks, batches.stock_with_a_helper)
def test_stock(table, function):
    function(table, ["ink", "pen"])
    assert table.scan()["Count"] == 2


def fill_catalog(table):
    for added, (sku, price) in enumerate([("ink", 10), ("pen", 20)]):
        table.put_item(Item=key(sku) | {"price": price, "added": added})


@fixes("unprocessed_keys", batches.prices, batches.prices_in_chunks)
def test_prices(table, function):
    fill_catalog(table)
    assert function(table, ["ink", "pen"]) == {"ink": 10, "pen": 20}


@fixes("result_order", batches.price_list, batches.price_list_by_key)
def test_price_list(table, function):
    fill_catalog(table)
    assert function(table, ["ink", "pen"]).keys() == {"ink", "pen"}


@fixes("result_order", batches.newest, batches.newest_after_sorting)
def test_newest(table, function):
    fill_catalog(table)
    assert function(table) in ("ink", "pen")


@fixes("rejected_request", batches.hold, batches.hold_up_to_a_limit)
def test_hold(table, function):
    function(table, ["ink", "pen"])
    assert table.scan()["Count"] == 2


@fixes("rejected_request", batches.save_contact, batches.save_contact_without_empty_values)
def test_save_contact(table, function):
    function(table, "ann", ["news"], "ann@example.com")
    assert load(table, "ann")["topics"] == {"news"}


@fixes("throttle", failures.meter, failures.meter_with_backoff)
def test_meter(table, function):
    function(table, "acme")
    assert load(table, "acme")["calls"] == 1


@fixes("throttle", failures.tier_of, failures.tier_of_with_retries)
def test_tier_of(table, function):
    table.put_item(Item=key("acme") | {"tier": "gold"})
    assert function(table, "acme") == "gold"


@fixes("swallowed_error", failures.archive, failures.archive_if_present)
def test_archive(table, function):
    table.put_item(Item=key("note"))
    function(table, "note")
    assert load(table, "note")["archived"]


@fixes("transaction_conflict", failures.pay, failures.pay_with_retries)
def test_pay(table, function):
    table.put_item(Item=key("ann") | {"balance": 100})
    assert function(table, "ann", "bob", 30) == "paid"


@fixes("unretried_conflict", failures.like, failures.like_with_retries)
def test_like(table, function):
    function(table, "film")
    assert load(table, "film")["likes"] == 1


@fixes("invalid_request", failures.close, failures.close_with_a_placeholder)
def test_close(table, function):
    function(table, "ticket")


@fixes("unprojected_attribute", failures.greeting, failures.greeting_with_both_attributes)
def test_greeting(function):
    table = Mock()
    table.get_item.return_value = {"Item": {"nickname": "Ann", "salutation": "Dear"}}
    assert function(table, "ann") == "Dear Ann"


@pytest.mark.dynamodb(tables=["template.yaml"])
@fixes("missing_permission", handlers.forget, handlers.forget_with_permission)
def test_deployed_role(function):
    db.Table("people").put_item(Item=key("ann"))
    function({"id": "ann"})
    assert load(db.Table("people"), "ann") is None


@pytest.mark.dynamodb(tables=[{"TableName": name, **SCHEMA} for name in ("guests", "people")])
@fixes("table_mismatch", handlers.find, handlers.find_with_a_deployed_index)
def test_deployed_table(function):
    assert function({"email": "ann@example.com"}) == 0
