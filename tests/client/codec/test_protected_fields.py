"""The plain value of a field with a `Converter` appears in no request, log line or error."""

import dataclasses
import hashlib
import logging
import traceback
from typing import Annotated

import attrs
import pydantic
import pytest
import trio
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from client.rendered import item_of
from trinamo.client import (
    Add,
    Attr,
    CannotLoad,
    ConditionalCheckFailed,
    Converter,
    Delete,
    Key,
    NotAnAttribute,
    Set,
    TransactionCanceled,
    connect,
)
from trinamo.client.calls.item_requests import ItemRequests

MARK = "tulip"  # in each plain value, so that no escape or abbreviation hides a leak


def seal(text):
    return text.encode().hex()


def unseal(text):
    return bytes.fromhex(text).decode()


SEALED = Converter(seal, unseal)
Sealed = Annotated[str, SEALED]


class Offline(Exception):
    """Like `UnicodeEncodeError`, it has the whole value in its repr."""

    def __str__(self):
        return "no key service"


class Vault:
    """A cipher that fails after `calls_left` calls."""

    calls_left = float("inf")

    def seal(self, text):
        self.calls_left -= 1
        if self.calls_left < 0:
            raise Offline(text)
        return seal(text)


class WithSerializer(pydantic.BaseModel):
    @pydantic.model_serializer(mode="wrap")
    def with_kind(self, handler):
        return {**handler(self), "kind": type(self).__name__}


def model(name, fields, base=pydantic.BaseModel):
    return pydantic.create_model(name, __base__=base, **{key: (hint, ...) for key, hint in fields.items()})


MAKERS = {
    "dataclass": lambda name, fields: dataclasses.make_dataclass(name, fields.items()),
    "attrs": lambda name, fields: attrs.make_class(
        name, {key: attrs.field(type=each) for key, each in fields.items()}
    ),
    "model": model,
    "validator": model,
    "SecretStr": model,
    "model serializer": lambda name, fields: model(name, fields, WithSerializer),
}


def user_with(kind, vault, plain):
    text = Annotated[str, Converter(vault.seal, unseal)]
    if kind == "validator":
        text = Annotated[text, pydantic.BeforeValidator(str.strip)]
    if kind == "SecretStr":
        converter = Converter(
            lambda it: vault.seal(it.get_secret_value()), lambda it: pydantic.SecretStr(unseal(it))
        )
        text = Annotated[pydantic.SecretStr, converter]
    card = MAKERS[kind]("Card", {"number": text})
    fields = {
        "pk": text,
        "token": text | None,
        "old": list[text],
        "codes": set[text],
        "card": card,
        "version": int,
    }
    return MAKERS[kind]("User", fields)(
        pk=plain, token=plain, old=[plain], codes={plain}, card=card(number=plain), version=0
    )


def calls(db, user, plain):
    """Iterate over functions that each use the plain value in another way."""
    cls, key, table = type(user), {"pk": plain}, db.table("users")
    users = db.table("entities").entity(
        cls, key={"id": "USER#{pk}"}, indexes={"tokens": {"gpk": "T#{token}"}}
    )
    token = Attr("token")
    holds = (
        (token == plain) & token.is_in([plain]) & token.between(plain, plain) & (Attr("card.number") == plain)
    )
    holds &= Attr("old").contains(plain) & Attr("codes").contains(plain) & (Attr("card") == user.card)

    async def transact(condition, *changes):
        async with db.transaction() as t:
            if changes:
                t.update(table, key, *changes, condition=condition, of=cls)
                t.update(users, user, *changes, condition=condition)
            else:
                t.put(table, user, condition=condition)
                t.check(users, key, condition)

    yield lambda: table.put(user)
    yield lambda: users.create(user)
    yield lambda: table.batch_put([user])
    yield lambda: users.batch_put([user])
    yield lambda: table.get(key, into=cls)
    yield lambda: users.get(key)
    yield lambda: table.batch_get([key], into=cls)
    yield lambda: users.batch_get([key])
    yield lambda: db.transact_get((users, key))
    yield lambda: table.query(Key("pk") == plain, filter=holds, into=cls).all()
    yield lambda: users.query(pk=plain, filter=holds).all()
    yield lambda: table.scan(filter=holds, into=cls).all()
    yield lambda: transact(holds)
    for changes in (
        [Set("token", plain), Set("old", [plain]), Set("card", user.card), Add("codes", {plain})],
        [Set("old[0]", plain), Set("card.number", plain), Delete("codes", {plain + "2"})],
        [Set("old", Attr("old").append([plain])), Set("card", user.card)],
        [
            Set("card.number", Attr("other").if_missing(plain)),
            Set("old", Attr("other").if_missing([]).append([plain])),
        ],
        [Set("codes", [plain])],
    ):
        yield lambda changes=changes: table.update(key, *changes, condition=holds, into=cls)
        yield lambda changes=changes: users.update(user, *changes, condition=holds)
        yield lambda changes=changes: transact(holds, *changes)
    yield lambda: users.put(user, condition=token != plain)
    yield lambda: transact(token != plain)
    yield lambda: table.delete(key, condition=holds, into=cls)
    yield lambda: users.delete(key, condition=holds)
    yield lambda: users.batch_delete([key])


def printed(error):
    return repr(error) + "".join(traceback.format_exception(error, limit=0))


async def use_everywhere(url, kind, plain, calls_left):
    """Return the requests and the errors of all calls."""
    vault, requests, errors = Vault(), [], []
    async with connect(url) as db:
        await db.table("users").create({"pk": "S"})
        await db.table("entities").create({"id": "S"})
        send = db.call

        async def recorded(operation, request):
            requests.append(repr(request))
            return await send(operation, request)

        db.call = recorded
        for call in calls(db, user_with(kind, vault, plain), plain):
            vault.calls_left = calls_left
            try:
                await call()
            except (NotAnAttribute, CannotLoad, ConditionalCheckFailed, TransactionCanceled) as error:
                errors.append(error)
    return requests, errors


@pytest.mark.slow
@pytest.mark.parametrize("kind", MAKERS)
def test_the_plain_value_is_in_no_request_log_line_or_error(thread_cluster, caplog, kind):
    caplog.set_level(logging.DEBUG, "trinamo.client")

    @settings(max_examples=6, deadline=None, suppress_health_check=list(HealthCheck))
    @given(st.text(max_size=20), st.just(Vault.calls_left) | st.integers(1, 40))
    @example("", Vault.calls_left)
    @example("", 0)
    def check(text, calls_left):
        thread_cluster.reset()
        plain = MARK + text + MARK
        requests, errors = trio.run(use_everywhere, thread_cluster.url, kind, plain, calls_left)
        assert [each for each in [*requests, *map(printed, errors), caplog.text] if MARK in each] == []
        if calls_left == 0:
            assert requests == []
        if calls_left == Vault.calls_left:
            assert list(map(type, errors)) == [ConditionalCheckFailed, TransactionCanceled]
            assert sum(seal(plain) in each for each in requests) >= 33

    check()


@pytest.mark.parametrize("kind", MAKERS)
def test_a_protected_object_is_read_as_it_was_put(kind):
    user, requests = user_with(kind, Vault(), MARK), ItemRequests("t")
    item = item_of(user)
    assert MARK not in repr(item)
    assert requests.loader(type(user))(item) == user


class Account(pydantic.BaseModel):
    id: str
    token: Annotated[Sealed, pydantic.Field(min_length=8)]
    code: Annotated[bytes, Converter(bytes.hex, bytes.fromhex)] = b""


def test_a_rejection_does_not_show_the_value():
    requests = ItemRequests("t")
    with pytest.raises(CannotLoad, match="at least 8 characters") as of_update:
        requests.make(changes=[Set("token", MARK)], of=Account)
    with pytest.raises(CannotLoad, match="Field required") as of_read:
        requests.loader(Account)({"token": {"S": seal(MARK * 2)}})
    assert MARK not in printed(of_update.value) + printed(of_read.value)
    assert [each["type"] for each in of_read.value.__cause__.errors()] == ["missing"]


def test_a_value_that_the_class_parses_is_converted():
    request = ItemRequests("t").make(changes=[Set("code", "hi")], of=Account)
    assert request["ExpressionAttributeValues"] == {":v0": {"S": "6869"}}


@pytest.mark.parametrize("kind", ["dataclass", "model"])
def test_the_manuals_hash_is_not_hashed_again(kind):
    def digest(value):
        return value if isinstance(value, bytes) else hashlib.sha256(value.encode()).digest()

    cls = MAKERS[kind]("Login", {"token": Annotated[object, Converter(dump=digest, load=bytes)]})
    requests = ItemRequests("t")
    item = item_of(cls(token=MARK))
    assert requests.loader(cls)(item).token == digest(MARK)
    assert item_of(requests.loader(cls)(item)) == item
    request = requests.make(condition=Attr("token") == MARK, changes=[Set("token", MARK)], of=cls)
    assert list(request["ExpressionAttributeValues"].values()) == [item["token"]] * 2
