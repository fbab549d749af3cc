"""The code on the page of rules works under load."""

from importlib import import_module

import pytest

from bugs.chaos.load import CALLERS, CALLS, count, under_load
from bugs.chaos.test_manual_under_load import SUPPLY, _imports_from_the_manual, read  # noqa: F401

pytestmark = [pytest.mark.slow, pytest.mark.dynamodb(transaction_conflicts=True)]


@pytest.fixture
def library(dynamodb_url):
    library = import_module("library_fixed")
    for table in import_module("test_library").TABLES:
        library.db.create_table(**table)
    return library


@pytest.fixture
def run(dynamodb_faults, library):
    return lambda call, **options: under_load(dynamodb_faults, call, rejections=library.Refused, **options)


def winners(outcomes):
    """Return the number of the one caller in each round that was not rejected."""
    numbers = [number for number, outcome in enumerate(outcomes) if outcome is None]
    assert [number // CALLERS for number in numbers] == list(range(CALLS // CALLERS))
    return numbers


@pytest.mark.parametrize("takes_a_loan", [False, True])
def test_each_copy_is_taken_once(library, run, takes_a_loan):
    library.books.put_item(Item={"id": "emma", "copies": SUPPLY})
    outcomes = run(
        lambda number: (
            library.lend("emma", f"user{number}", "03-01") if takes_a_loan else library.reserve("emma")
        )
    )
    assert count(outcomes, library.Refused) == CALLS - SUPPLY
    assert read("books", id="emma")["copies"] == 0
    assert library.loans.scan()["Count"] == SUPPLY * takes_a_loan


def test_an_address_gets_one_member(library, run):
    outcomes = run(lambda number: library.join(f"user{number}", f"address{number // CALLERS}"))
    members = {item["id"] for item in library.members.scan()["Items"] if "email" in item}
    assert members == {f"user{number}" for number in winners(outcomes)}


def test_each_fee_is_charged_once(library, run):
    run(lambda _: library.charge("ann", 10))
    assert read("members", id="ann")["fees"] == 10 * CALLS


def test_each_loan_is_charged_once(library, run):
    outcomes = run(
        lambda number: library.charge_for_loan("ann", f"loan{number // 2}", 10), operation="UpdateItem"
    )
    assert outcomes == [None] * CALLS
    assert read("members", id="ann")["fees"] == 10 * CALLS // 2


def test_the_examples_for_one_member_work_together(library, run):
    def call(number):
        [
            lambda: library.charge("ann", 10),
            lambda: library.rename("ann", "Annie"),
            lambda: library.charge("ann", 10),
            lambda: library.charge_for_loan("ann", f"loan{number}", 10),
            lambda: library.charge("ann", 10),
            lambda: library.move("ann", "Dublin"),
        ][number % 6]()

    assert run(call) == [None] * CALLS
    member = read("members", id="ann")
    assert (member["fees"], member["known_as"], member["city"]) == (10 * CALLS * 4 // 6, "Annie", "Dublin")


def test_each_record_is_counted_once(library, run):
    record = {"eventName": "INSERT", "dynamodb": {"Keys": {"book": {"S": "emma"}}}}
    run(lambda number: library.count_loans({"Records": [record | {"eventID": number // 2}]}))
    assert read("books", id="emma")["times_lent"] == CALLS // 2
    assert library.books.scan()["Count"] == 1


def test_each_call_halves_the_fees(library, run):
    library.members.put_item(Item={"id": "ann", "fees": 3 * 2**CALLS})
    run(lambda _: library.halve_fees("ann"))
    assert read("members", id="ann")["fees"] == 3


def test_a_desk_gets_one_reader(library, run):
    outcomes = run(
        lambda number: library.claim_desk(f"desk{number // CALLERS}", f"user{number}"),
        operation="PutItem",
        verbs=("throttle", "lost_answer"),
    )
    for number in winners(outcomes):
        assert read("books", id=f"desk{number // CALLERS}")["reader"] == f"user{number}"


def test_a_member_gets_one_card(library, run):
    outcomes = run(
        lambda number: library.register(f"user{number // CALLERS}", str(number)), operation="PutItem"
    )
    cards = {item["id"] for item in library.members.scan()["Items"] if "holder" in item}
    assert cards == {f"card#{number}" for number in winners(outcomes)}


def test_a_new_title_keeps_the_reservations(library, run):
    library.books.put_item(Item={"id": "emma", "copies": CALLS})
    run(lambda number: library.retitle("emma", "Emma") if number % 2 else library.reserve("emma"))
    assert read("books", id="emma") == {"id": "emma", "copies": CALLS // 2, "title": "Emma"}


def test_a_lock_has_one_holder_and_is_released(library, run):
    def count_run():
        runs = read("members", id="stock")["runs"]
        library.members.update_item(
            Key={"id": "stock"}, UpdateExpression="SET runs = :n", ExpressionAttributeValues={":n": runs + 1}
        )

    library.members.put_item(Item={"id": "stock", "runs": 0})
    outcomes = run(lambda _: library.run_alone("job#stock", count_run), operation="PutItem")
    assert read("members", id="stock")["runs"] == outcomes.count(None) >= CALLS // CALLERS
    assert library.books.scan()["Count"] == 0


def test_a_member_gets_three_loans(library, run):
    outcomes = run(lambda number: library.borrow("ann", f"book{number // 2}"))
    lent = {loan["book"] for loan in library.loans.scan()["Items"]}
    assert len(lent) == read("members", id="count#ann")["open_loans"] == 3
    assert [outcome is None for outcome in outcomes] == [f"book{each // 2}" in lent for each in range(CALLS)]


def test_overlapping_bookings_have_one_winner(library, run):
    outcomes = run(
        lambda number: library.book_room(
            "attic", f"{number // CALLERS}:{number:02}", f"{number // CALLERS}:59"
        ),
        verbs=("throttle", "lost_answer"),
    )
    assert library.db.Table("bookings").scan()["Count"] == len(winners(outcomes))


def test_each_card_has_its_own_number(library, run):
    assert len(set(run(lambda _: library.next_card_number(), operation="UpdateItem"))) == CALLS


def test_a_bounce_keeps_the_fees(library, run):
    library.join("ann", "ann@example.com")
    run(lambda number: library.mark_bounced("ann@example.com") if number % 2 else library.charge("ann", 10))
    member = read("members", id="ann")
    assert (member["bounced"], member["fees"]) == (True, 10 * CALLS // 2)


def test_each_record_is_logged_once(library, run):
    record = {"dynamodb": {"Keys": {"book": {"S": "emma"}}}}
    run(
        lambda number: library.log_loans({"Records": [record | {"eventID": number // 2}]}),
        operation="PutItem",
    )
    assert library.books.scan()["Count"] == CALLS // 2
