"""Eight callers use each fixed function on the same item at once. `test_fixes.py` runs this file."""

import itertools

import pytest
from app import failures, items, races, retries, stale_data
from app.common import Refused, key, under
from checks import SCHEMA, add_markers, db, load
from load import CALLERS, CALLS, count, under_load

pytestmark = pytest.mark.dynamodb(transaction_conflicts=True)


FOR_ONE_WRITE = ("throttle", "lost_answer")
"""The faults for rounds in which only one write succeeds, so that only one response can be lost."""


def each_of(*functions):
    return pytest.mark.parametrize("function", functions)


@pytest.fixture
def table(dynamodb_url):
    return db.create_table(TableName="shared", **SCHEMA)


@pytest.fixture
def run(dynamodb_faults, table, function):
    """Call the function with the arguments that `arguments` returns for each call's number."""

    def run(arguments, operation="TransactWriteItems", **options):
        def call(number):
            return function(table, *arguments(number))

        return under_load(dynamodb_faults, call, operation=operation, rejections=Refused, **options)

    return run


def accepted(outcomes):
    return [number for number, outcome in enumerate(outcomes) if not isinstance(outcome, Refused)]


def name_in_round(number):
    """The callers of one round compete for this name."""
    return f"name{number // CALLERS}"


def one_winner_per_round(numbers):
    assert [number // CALLERS for number in numbers] == list(range(CALLS // CALLERS))
    return {name_in_round(number): f"user{number}" for number in numbers}


def name_and_user(number):
    return name_in_round(number), f"user{number}"


@each_of(races.withdraw_in_an_expression, races.spend_in_a_loop, retries.debit_in_a_transaction)
def test_all_money_is_paid_out_once(table, run):
    table.put_item(Item=key("ann") | {"balance": 200})
    assert len(accepted(run(lambda _: ("ann", 10)))) == 20
    assert load(table, "ann")["balance"] == 0


@each_of(retries.deposit_in_a_transaction, retries.deposit_with_an_id, stale_data.award_in_an_expression)
def test_each_amount_is_added_once(table, run, function):
    table.put_item(Item=key("ann") | {"balance": 0, "score": 0})
    run(
        lambda _: ("ann", 10),
        "UpdateItem" if function is retries.deposit_with_an_id else "TransactWriteItems",
    )
    item = load(table, "ann")
    assert item["balance"] + item["score"] == 10 * CALLS


@each_of(retries.refund_with_one_token)
def test_own_retries_add_each_amount_once(table, run):
    run(lambda _: ("ann", 10))
    assert load(table, "ann")["balance"] == 10 * CALLS


@each_of(failures.meter_with_backoff)
def test_throttled_calls_are_counted(table, run):
    """This client has no retries, so its fix says to raise an error after a lost response."""
    run(lambda _: ("acme",), "UpdateItem", verbs=("throttle",))
    assert load(table, "acme")["calls"] == CALLS


@each_of(retries.view_in_a_transaction)
def test_each_view_is_counted_once(table, run):
    run(lambda _: ("home",))
    assert load(table, "home")["visits"] == CALLS


@each_of(failures.like_with_retries)
def test_each_like_is_counted_once(table, run):
    run(lambda _: ("film",))
    assert load(table, "film")["likes"] == CALLS


@each_of(retries.admit_in_a_transaction)
def test_guests_are_admitted_up_to_the_limit(table, run):
    table.put_item(Item=key("gate") | {"guests": 0})
    assert len(accepted(run(lambda _: ("gate",)))) == load(table, "gate")["guests"] == 10


@each_of(retries.top_up_from_a_read)
def test_each_caller_gets_its_own_sum(table, run):
    table.put_item(Item=key("ann") | {"balance": 0})
    assert sorted(run(lambda _: ("ann", 10))) == [10 * (number + 1) for number in range(CALLS)]


@each_of(retries.number_invoice_from_a_read, races.issue_receipt_from_a_read)
def test_a_sequence_has_no_gaps(table, run):
    for counter in "invoices", "receipts":
        table.put_item(Item=key(counter) | {"latest": 0})
    assert sorted(run(lambda number: (f"user{number}",))) == list(range(1, CALLS + 1))
    assert table.scan()["Count"] == CALLS + 2


@each_of(races.issue_receipt_with_gaps)
def test_a_sequence_has_no_duplicates(table, run):
    assert len(set(run(lambda number: (f"user{number}",), "UpdateItem"))) == CALLS
    assert table.scan()["Count"] == CALLS + 1


@each_of(retries.draw_ticket_with_gaps)
def test_each_ticket_has_its_own_number(run):
    assert len(set(run(lambda _: (), "UpdateItem"))) == CALLS


@each_of(races.double_with_a_version)
def test_each_call_doubles_once(table, run):
    table.put_item(Item=key("ann") | {"balance": 1, "version": 0})
    run(lambda _: ("ann",))
    assert load(table, "ann")["balance"] == 2**CALLS


@each_of(retries.log_hours_in_a_transaction)
def test_each_hour_is_logged_once(table, run):
    table.put_item(Item=key("case") | {"hours": 0, "version": 0})
    run(lambda number: ("case", 2**number))
    assert load(table, "case")["hours"] == 2**CALLS - 1


@each_of(races.comment_with_list_append)
def test_a_list_has_the_accepted_entries(table, run):
    table.put_item(Item=key("post") | {"remarks": []})
    numbers = accepted(run(lambda number: ("post", number)))
    assert sorted(load(table, "post")["remarks"]) == numbers
    assert len(numbers) == 20


@each_of(races.add_one_label)
def test_a_set_has_the_accepted_elements(table, run):
    numbers = accepted(run(lambda number: ("photo", number), "UpdateItem"))
    assert sorted(load(table, "photo")["labels"]) == numbers
    assert len(numbers) == 20


@each_of(races.remove_one_label)
def test_a_set_loses_the_removed_elements(table, run):
    table.put_item(Item=key("photo") | {"labels": set(range(CALLS + 1))})
    run(lambda number: ("photo", number), "UpdateItem")
    assert load(table, "photo")["labels"] == {CALLS}


@each_of(races.rate_with_one_key)
def test_a_map_has_the_accepted_entries(table, run):
    table.put_item(Item=key("film") | {"ratings": {}})
    numbers = accepted(run(lambda number: ("film", f"user{number}", 5), "UpdateItem"))
    assert load(table, "film")["ratings"] == {f"user{number}": 5 for number in numbers}
    assert len(numbers) == 20


@each_of(races.amend_from_one_read)
def test_a_document_has_every_amendment(table, run):
    table.put_item(Item=key("plan") | {"body": {}, "version": 0})
    run(lambda number: ("plan", f"part{number}", "text"))
    assert len(load(table, "plan")["body"]) == CALLS


@each_of(races.retitle_in_place)
def test_an_edit_keeps_the_edits_of_other_attributes(table, dynamodb_faults, function):
    table.put_item(Item=key("post") | {"title": "Draft"})

    def edit(number):
        return function(table, "post", "News") if number % 2 else races.add_one_label(table, "post", number)

    under_load(dynamodb_faults, edit, operation="UpdateItem")
    post = load(table, "post")
    assert (post["title"], post["labels"]) == ("News", set(range(0, CALLS, 2)))


@each_of(races.pin_if_it_exists)
def test_a_deleted_item_stays_deleted(table, dynamodb_faults, function):
    for number in range(CALLS):
        table.put_item(Item=key(name_in_round(number)))

    def pin_or_discard(number):
        discards = number > CALLERS and number % CALLERS == 4
        return (races.discard if discards else function)(table, name_in_round(number))

    under_load(dynamodb_faults, pin_or_discard, operation="UpdateItem", rejections=Refused)
    assert [(item["pk"], item["pinned"]) for item in table.scan()["Items"]] == [(name_in_round(0), True)]


@each_of(races.register_with_a_request_id, retries.found_team_in_a_transaction)
def test_one_caller_creates_an_item(table, run, function):
    operation = "PutItem" if function is races.register_with_a_request_id else "TransactWriteItems"
    for name, user in one_winner_per_round(
        accepted(run(name_and_user, operation, verbs=FOR_ONE_WRITE))
    ).items():
        assert load(table, name)["owner"] == user


@each_of(items.create_shop_if_new, items.create_blog_in_a_transaction)
def test_one_caller_gets_the_status_201(table, run, function):
    operation = "PutItem" if function is items.create_shop_if_new else "TransactWriteItems"
    outcomes = run(name_and_user, operation, verbs=FOR_ONE_WRITE)
    winners = [number for number, outcome in enumerate(outcomes) if outcome["statusCode"] == 201]
    for name, user in one_winner_per_round(winners).items():
        assert load(table, name)["owner"] == user


@each_of(races.take_lease_if_free)
def test_one_caller_takes_over_an_expired_lease(table, run):
    for number in range(0, CALLS, CALLERS):
        table.put_item(Item=key(name_in_round(number)) | {"owner": "crashed", "ends": 1})
    winners = one_winner_per_round(accepted(run(name_and_user, "PutItem", verbs=FOR_ONE_WRITE)))
    assert winners == {name: load(table, name)["owner"] for name in winners}


@each_of(races.earn_with_a_lock)
def test_points_add_up_to_the_cap(table, run):
    table.put_item(Item=key("ann") | {"points": 1005 - 10 * CALLS})
    run(lambda _: ("ann", 10))
    assert load(table, "ann")["points"] == 1000


@each_of(races.attend_in_place)
def test_a_guest_who_asks_twice_is_listed_once(table, run):
    table.put_item(Item=key("party") | {"guests": []})
    run(lambda number: ("party", number // 2), "UpdateItem")
    assert sorted(load(table, "party")["guests"]) == list(range(CALLS // 2))


def test_the_fixed_functions_of_one_item_work_together(table, dynamodb_faults):
    """The transactions hold the item, so the plain writes meet conflicts. One of those has never had a finding."""
    numbers = {"balance": 1000, "score": 0, "visits": 0, "likes": 0, "points": 0}
    collections = {"labels": {"old", "kept"}, "remarks": [], "ratings": {}, "guests": []}
    table.put_item(Item=key("ann") | numbers | collections)
    calls = [
        (races.withdraw_in_an_expression, 1),
        (stale_data.set_theme_and_return_values, "dark"),
        (races.spend_in_a_loop, 2),
        (races.add_one_label, "new"),
        (retries.debit_in_a_transaction, 4),
        (races.remove_one_label, "old"),
        (retries.deposit_in_a_transaction, 8),
        (retries.deposit_with_an_id, 16),
        (retries.top_up_from_a_read, 32),
        (races.rate_with_one_key, "bob", 5),
        (stale_data.award_in_an_expression, 1),
        (races.retitle_in_place, "News"),
        (retries.view_in_a_transaction,),
        (races.pin_if_it_exists,),
        (races.comment_with_list_append, "Nice"),
        (races.attend_in_place, "bob"),
        (races.earn_with_a_lock, 1),
        (failures.like_with_retries,),
        (retries.refund_with_one_token, 64),
        (stale_data.set_theme_and_return_values, "dark"),
    ]

    def call(number):
        function, *arguments = calls[number % len(calls)]
        function(table, "ann", *arguments)

    under_load(dynamodb_faults, call, rounds=2 * len(calls) // CALLERS)
    item = load(table, "ann")
    assert [item[name] for name in numbers] == [1000 + 2 * (120 - 7), 2, 2, 2, 2]
    assert [item[name] for name in collections] == [{"kept", "new"}, ["Nice"] * 2, {"bob": 5}, ["bob"]]
    assert (item["theme"], item["title"], item["pinned"]) == ("dark", "News", True)


@each_of(races.redeem_with_a_request_id)
def test_one_caller_spends_a_coupon(table, run):
    for number in range(CALLS):
        table.put_item(Item=key(name_in_round(number)))
    for name, user in one_winner_per_round(
        accepted(run(name_and_user, "UpdateItem", verbs=FOR_ONE_WRITE))
    ).items():
        assert load(table, name)["spender"] == user


@each_of(races.assign_if_free)
def test_one_agent_gets_a_ticket(table, run):
    winners = one_winner_per_round([number for number, won in enumerate(run(name_and_user)) if won])
    assignments = {item["sk"]: item["pk"] for item in table.scan()["Items"] if item["sk"] != "-"}
    assert assignments == winners == {name: load(table, name)["assignee"] for name in winners}


@each_of(retries.run_job_with_a_request_id)
def test_each_job_is_done(table, run):
    run(lambda number: (name_in_round(number),), "PutItem", verbs=FOR_ONE_WRITE)
    assert [item["outcome"] for item in table.scan()["Items"]] == ["done"] * (CALLS // CALLERS)


@each_of(stale_data.sign_up_with_a_marker)
def test_one_user_gets_an_address(table, run):
    winners = one_winner_per_round(accepted(run(lambda number: name_and_user(number)[::-1])))
    assert {item["email"]: item["pk"] for item in table.scan()["Items"] if "email" in item} == winners


@each_of(stale_data.invite_with_a_counter)
def test_an_address_gets_two_invitations(table, run):
    assert len(accepted(run(lambda number: (f"invitation{number}", "ann@example.com")))) == 2
    assert sum("email" in item for item in table.scan()["Items"]) == 2


@each_of(stale_data.welcome_with_a_lock)
def test_a_user_is_welcomed_once(table, run):
    for name in {name_in_round(number) for number in range(CALLS)}:
        table.put_item(Item=key(name) | {"email": name, "phase": "new"})
    outcomes = run(lambda number: (name_in_round(number),), verbs=FOR_ONE_WRITE)
    one_winner_per_round([number for number, won in enumerate(outcomes) if won])


@each_of(races.enroll_with_a_count)
def test_a_course_is_filled(table, run):
    numbers = accepted(run(lambda number: ("math", f"{number:02}")))
    assert [int(item["sk"]) for item in table.query(**under("math"))["Items"]] == numbers
    assert len(numbers) == 3


@each_of(races.book_room_with_a_version)
def test_bookings_do_not_overlap(table, run):
    outcomes = run(lambda number: ("attic", number, number + 2))
    starts = sorted(item["start"] for item in table.query(**under("attic"))["Items"])
    assert starts == accepted(outcomes)
    assert all(later - earlier >= 2 for earlier, later in itertools.pairwise(starts))
    assert all({number - 1, number, number + 1} & set(starts) for number in range(CALLS))


@each_of(races.tally_under_a_real_lock)
def test_a_lock_has_one_holder_and_is_released(table, run):
    table.put_item(Item=key("tally") | {"points": 0})
    outcomes = run(lambda number: (2**number,), "PutItem")
    assert load(table, "tally")["points"] == sum(2**number for number in accepted(outcomes))
    assert count(outcomes, Refused) <= CALLS - CALLS // CALLERS
    assert load(table, "lock") is None


@each_of(failures.pay_with_retries)
def test_payments_stop_only_when_the_money_is_gone(table, run):
    table.put_item(Item=key("ann") | {"balance": 200})
    assert run(lambda _: ("ann", "bob", 10)).count("paid") == 20
    assert (load(table, "ann")["balance"], load(table, "bob")["balance"]) == (0, 200)


def delivered_twice(number):
    return ({"Records": [{"eventID": f"event{number // 2}", "dynamodb": {"Keys": {"pk": {"S": "sale"}}}}]},)


@each_of(retries.count_sales_with_markers)
def test_each_record_is_counted_once(table, run):
    add_markers(table)
    run(delivered_twice)
    assert load(table, "totals")["sales"] == CALLS // 2


@each_of(retries.audit_sales_by_event_id)
def test_each_record_is_stored_once(table, run):
    run(delivered_twice, "PutItem")
    assert table.scan()["Count"] == CALLS // 2
