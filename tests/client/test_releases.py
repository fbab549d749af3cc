"""Today's client stores the items that earlier releases stored, and reads them. `releases/record.py` records them."""

import functools
import json
from fnmatch import fnmatchcase

import pytest

from client.releases.cases import cases
from client.releases.record import COMMITS, HERE
from trinamo.client import CannotLoad
from trinamo.client.codec.codec import codec_for
from trinamo.client.entities.layout import Layout

CODEC = codec_for(floats=True)
all_cases = functools.cache(cases)

# The first release that could store an object decides its form. These patterns are the exceptions.
AS_IN_0_6 = {
    "init=False/*": "programs may index the field",
    "empty set in a dict/*": "0.5.0 lost the key",
    "twin classes/*": "0.5.0 read the wrong class",
    "lists of twin classes/*": "0.5.0 read the wrong class",
    "strings in lists of UUID | str/*": "0.6.0 stored UUIDs in the form of 0.5.0's strings",
}
UNTIL = {"until": {"N": "1777896000"}}
AS_IN_NEITHER = {
    # Paths work as in 0.5.0, and the read is a dict as in 0.6.0.
    "dict in class | dict/*": {"M": {"amount": {"N": "1"}, "__type__": {"S": "dict"}}},
    # 0.5.0 had no EpochSeconds, and 0.6.0 stored what the model excludes.
    "EpochSeconds beside None/exclude_none": {"L": [{"M": UNTIL}]},
    "EpochSeconds beside exclude/pydantic": {"M": UNTIL},
    "EpochSeconds beside exclude/exclude_none": {"M": UNTIL},
    "None/exclude_none entity": None,
}
# 0.6.0 stored the union's first member in the same form, and its items must keep their meaning.
READ_AS_FIRST_MEMBER = {
    "str in Status | str/*": "<Status.OPEN: 'open'>",
    "int in Level | int/*": "<Level.LOW: 1>",
    "set of a union/*": "{<Status.OPEN: 'open'>}",
    "dict in class | dict/*": "Deposit(amount=1)",
    "strings in lists of UUID | str/*": "[UUID('00000000-0000-0000-0000-000000000007')]",
}


@functools.cache
def records(version):
    lines = (HERE / f"{version}.jsonl").read_text().splitlines()
    return {record["case"]: record for record in map(json.loads, lines)}


def listed(name, patterns):
    return [value for pattern, value in patterns.items() if fnmatchcase(name, pattern)]


def layout(case):
    return Layout(type(case.written), CODEC, **{"indexes": {}, "version": None, "tag": {}, **case.entity})


def expected_item(name):
    versions = ["0.6.0"] if listed(name, AS_IN_0_6) else COMMITS
    items = [records(version).get(name, {}).get("item") for version in versions]
    item = next(filter(None, items), None)
    for form in listed(name, AS_IN_NEITHER):
        item = {attribute: each for attribute, each in {**item, "it": form}.items() if each}
    return item


def read(case, item):
    load = layout(case).load if case.entity else CODEC.loader(type(case.written))
    try:
        return case.describe(load(item))
    except CannotLoad:
        return "CannotLoad"


def test_the_last_release_has_a_record_of_every_case():
    assert records(list(COMMITS)[-1]).keys() == all_cases().keys()


@pytest.mark.slow
def test_objects_are_stored_as_earlier_releases_stored_them():
    wrong = {}
    for name, case in all_cases().items():
        if (expected := expected_item(name)) is None:
            continue
        item = (layout(case) if case.entity else CODEC).item(case.written)
        if case.entity and "version" in case.entity:
            item["version"] = {"N": "1"}  # the request increments it
        if item != expected:
            wrong[name] = (item, expected)
    assert not wrong, "\n".join(map(str, wrong.items()))


@pytest.mark.slow
@pytest.mark.parametrize("version", COMMITS)
def test_items_are_read_as_written_or_as_their_release_read_them(version):
    wrong = {}
    for name, record in records(version).items():
        allowed = ["equal", record.get("read")]
        if version == "0.5.0":
            allowed += listed(name, READ_AS_FIRST_MEMBER)
        if "item" in record and (found := read(all_cases()[name], record["item"])) not in allowed:
            wrong[name] = (found, record["read"])
    assert not wrong, "\n".join(map(str, wrong.items()))


@pytest.mark.parametrize(
    "name", ["model_dump adds, forbid/item", "dict in class | dict/pydantic", "int in float | int/attrs"]
)
def test_a_form_that_0_6_did_not_store_is_read_back(name):
    case = all_cases()[name]
    assert read(case, CODEC.item(case.written)) == "equal"


def test_a_model_still_forbids_what_its_model_dump_does_not_add():
    case = all_cases()["model_dump adds, forbid/item"]
    assert read(case, CODEC.item(case.written) | {"other": {"N": "1"}}) == "CannotLoad"
