"""Ordinary tests of both libraries. They know nothing of chaos, and all pass without `--dynamodb-chaos`."""

from typing import Any

import pytest

import library_faulty
import library_fixed
from library_faulty import Refused, books, loans, members


def table(name: str, *keys: str, others: tuple[str, ...] = (), **more: Any) -> dict[str, Any]:
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": key, "AttributeType": "S"} for key in keys + others],
        "KeySchema": [
            {"AttributeName": key, "KeyType": role}
            for key, role in zip(keys, ("HASH", "RANGE"), strict=False)
        ],
        "BillingMode": "PAY_PER_REQUEST",
        **more,
    }


BY_EMAIL = {
    "IndexName": "by-email",
    "KeySchema": [{"AttributeName": "email", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "KEYS_ONLY"},
}
STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
TABLES = [
    table("members", "id", others=("email",), GlobalSecondaryIndexes=[BY_EMAIL]),
    table("books", "id"),
    table("markers", "id"),
    table("passes", "id"),
    table("bookings", "room", "begins"),
    table("loans", "member", "book", StreamSpecification=STREAM),
]
BOOKS = [{"id": title.lower(), "title": title, "copies": 1} for title in ("Emma", "Ivanhoe", "Ulysses")]

pytestmark = pytest.mark.dynamodb(tables=TABLES)


@pytest.fixture(params=[library_faulty, library_fixed], ids=["faulty", "fixed"])
def library(request: pytest.FixtureRequest) -> Any:
    return request.param


def test_a_copy_is_reserved(library: Any) -> None:
    books.put_item(Item={"id": "emma", "copies": 2})
    library.reserve("emma")
    assert books.get_item(Key={"id": "emma"})["Item"]["copies"] == 1


def test_a_member_sees_all_loans(library: Any) -> None:
    for book in ("emma", "ivanhoe", "ulysses"):
        loans.put_item(Item={"member": "ann", "book": book, "terms": "Return it within four weeks. " * 5})
    assert [loan["book"] for loan in library.loans_of("ann")] == ["emma", "ivanhoe", "ulysses"]


def test_overdue_loans_are_found(library: Any) -> None:
    for book, due in (("emma", "03-01"), ("ivanhoe", "01-01"), ("ulysses", "03-01")):
        loans.put_item(Item={"member": "ann", "book": book, "due": due})
    assert [loan["book"] for loan in library.overdue("02-01")] == ["ivanhoe"]


def test_new_books_are_stored(library: Any) -> None:
    library.add_books(BOOKS)
    assert books.scan()["Count"] == 3


def test_titles_are_looked_up(library: Any) -> None:
    for book in BOOKS:
        books.put_item(Item=book)
    assert library.titles(["emma", "ulysses"]) == {"Emma", "Ulysses"}


def test_a_member_is_renamed(library: Any) -> None:
    members.put_item(Item={"id": "ann", "known_as": "Ann"})
    assert library.rename("ann", "Annie")["known_as"] == "Annie"


def test_an_address_has_one_member(library: Any) -> None:
    library.join("ann", "ann@example.com")
    with pytest.raises(Refused):
        library.join("bob", "ann@example.com")


def test_a_member_moves(library: Any) -> None:
    members.update(ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}])
    members.put_item(Item={"id": "ann", "city": "Boston"})
    assert library.move("ann", "Dublin")["city"] == "Dublin"


def test_fees_add_up(library: Any) -> None:
    library.charge("ann", 100)
    library.charge("ann", 50)
    assert members.get_item(Key={"id": "ann"})["Item"]["fees"] == 150


def test_members_are_known(library: Any) -> None:
    members.put_item(Item={"id": "ann"})
    assert library.is_member("ann")
    assert not library.is_member("bob")


def test_a_copy_is_lent_once(library: Any) -> None:
    books.put_item(Item=BOOKS[0])
    library.lend("emma", "ann", due="03-01")
    with pytest.raises(Refused):
        library.lend("emma", "bob", due="03-01")


def test_loans_are_counted(library: Any, dynamodb_cluster: Any) -> None:
    ttl: Any = {"Enabled": True, "AttributeName": "expires"}
    books.meta.client.update_time_to_live(TableName="markers", TimeToLiveSpecification=ttl)
    trigger = dynamodb_cluster.trigger("loans", library.count_loans)
    for member in ("ann", "bob"):
        loans.put_item(Item={"member": member, "book": "emma"})
    trigger.caught_up()
    assert books.get_item(Key={"id": "emma"})["Item"]["times_lent"] == 2


def test_fees_are_halved() -> None:
    members.put_item(Item={"id": "ann", "fees": 100})
    library_fixed.halve_fees("ann")
    assert members.get_item(Key={"id": "ann"})["Item"]["fees"] == 50


def test_a_desk_has_one_reader() -> None:
    library_fixed.claim_desk("desk#1", "ann")
    with pytest.raises(Refused):
        library_fixed.claim_desk("desk#1", "bob")


def test_a_loan_is_charged_once() -> None:
    for _ in range(2):
        library_fixed.charge_for_loan("ann", "emma", 100)
    assert members.get_item(Key={"id": "ann"})["Item"]["fees"] == 100


def test_a_member_gets_a_card() -> None:
    library_fixed.register("ann", "1234")
    assert members.get_item(Key={"id": "card#1234"})["Item"]["holder"] == "ann"


def test_a_book_is_retitled() -> None:
    books.put_item(Item=BOOKS[0] | {"status": "new"})
    library_fixed.retitle("emma", "Emma II")
    assert library_fixed.status_of("emma") == ("Emma II", "new")
    with pytest.raises(Refused):
        library_fixed.retitle("ulysses", "Ulysses II")


def test_a_job_runs_again_after_it_has_ended() -> None:
    for _ in range(2):
        library_fixed.run_alone("job#stock", lambda: None)
    assert books.scan()["Count"] == 0


def test_a_member_borrows_three_books() -> None:
    for book in ("emma", "emma", "ivanhoe", "ulysses"):
        library_fixed.borrow("ann", book)
    with pytest.raises(Refused):
        library_fixed.borrow("ann", "walden")


def test_bookings_do_not_overlap() -> None:
    library_fixed.book_room("attic", "09:00", "11:00")
    with pytest.raises(Refused):
        library_fixed.book_room("attic", "10:00", "12:00")


def test_cards_are_numbered() -> None:
    assert [library_fixed.next_card_number() for _ in range(2)] == [1, 2]


def test_an_address_bounces() -> None:
    assert library_fixed.join_and_show("ann", "ann@example.com")["email"] == "ann@example.com"
    library_fixed.mark_bounced("ann@example.com")
    assert members.get_item(Key={"id": "ann"})["Item"]["bounced"]


def test_loans_are_logged(dynamodb_cluster: Any) -> None:
    trigger = dynamodb_cluster.trigger("loans", library_fixed.log_loans)
    loans.put_item(Item={"member": "ann", "book": "emma"})
    trigger.caught_up()
    assert [entry["book"] for entry in books.scan()["Items"]] == ["emma"]


def test_a_new_pass_is_valid() -> None:
    ttl: Any = {"Enabled": True, "AttributeName": "expires"}
    books.meta.client.update_time_to_live(TableName="passes", TimeToLiveSpecification=ttl)
    library_fixed.issue_pass("1234")
    assert library_fixed.is_valid("1234")


def test_each_review_is_an_item() -> None:
    for member in ("ann", "bob"):
        library_fixed.review("emma", member, "Witty")
    assert books.scan()["Count"] == 2


def test_the_catalog_is_sorted() -> None:
    for book in BOOKS:
        books.put_item(Item=book)
    assert library_fixed.catalog() == ["Emma", "Ivanhoe", "Ulysses"]
