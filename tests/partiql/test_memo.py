"""The plan of a statement does not depend on its earlier requests, and its memo keeps nothing of them."""

import pickle
import sys

import attrs
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import KeyAttribute
from trinamo.partiql import SelectPlan, UpdatePlan, parse, plan

HEADS = ["SELECT * FROM tab", "DELETE FROM tab", "UPDATE tab SET v = ?", "UPDATE tab SET v = set_add(v, ?)"]
TERMS = ["b = ?", "? = c", "b > ?", "b <> ?", "b IN [?, 'x']", "(b = ? OR c = ?)", "c BETWEEN ? AND ?"]
SCHEMAS = [[KeyAttribute(name, "S") for name in names] for names in ("a", "ab", "ba", "ac", "c")]
VALUES = [*({"S": text} for text in "uvwxyz"), {"S": ""}, {"N": "1"}, {"SS": ["x"]}]


def outcome(statement, parameters, keys):
    try:
        found = plan(statement, parameters)
        if isinstance(found, SelectPlan):
            return found.only_key(keys), found.read_ranges(keys)
        return found.key_and_condition(keys), isinstance(found, UpdatePlan) and found.checked_update
    except ApiError as error:
        return error.message


@settings(max_examples=60, deadline=None)
@given(st.sampled_from(HEADS), st.lists(st.sampled_from(TERMS), max_size=3), st.randoms(use_true_random=True))
def test_a_used_statement_plans_like_a_new_one_for_any_values_and_keys(head, terms, rng):
    statement = parse(f"{head} WHERE {' AND '.join(['a = ?', *terms])}")
    for keys in rng.choices(SCHEMAS, k=6):
        parameters = rng.choices(VALUES, k=statement.parameters)
        new = attrs.evolve(statement)
        assert new.memo is not statement.memo
        assert outcome(statement, parameters, keys) == outcome(new, parameters, keys)


@pytest.mark.parametrize("head", HEADS[:3])
def test_a_memo_does_not_keep_the_values_of_a_request(head):
    statement = parse(f"{head} WHERE a = ? AND kept = ?")
    value = {"S": "x"}
    references = sys.getrefcount(value)
    assert isinstance(outcome(statement, [value] * statement.parameters, SCHEMAS[0]), tuple)
    assert sys.getrefcount(value) == references


@pytest.mark.parametrize("head", HEADS[:3])
def test_a_used_statement_can_be_pickled(head):
    statement = parse(f"{head} WHERE a = ? AND pickled = ?")
    request = [{"S": "x"}] * statement.parameters, SCHEMAS[0]
    expected = outcome(statement, *request)
    assert outcome(pickle.loads(pickle.dumps(statement)), *request) == expected
