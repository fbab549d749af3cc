"""parse(print(tree)) returns the tree, also with other spaces between the tokens."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from expressions.trees import conditions, patient, projections, updates
from trinamo.expressions import ExpressionError, print_tree
from trinamo.expressions.parser import parse_condition_text, parse_projection_text, parse_update_text
from trinamo.expressions.syntax import ConditionTree, ProjectionTree, UpdateTree
from trinamo.expressions.token_reader import END
from trinamo.expressions.tokens import tokenize


@patient
@given(conditions)
def test_conditions_survive_printing_and_parsing(tree: ConditionTree) -> None:
    assert parse_condition_text(print_tree(tree)) == tree


@patient
@given(projections)
def test_projections_survive_printing_and_parsing(tree: ProjectionTree) -> None:
    assert parse_projection_text(print_tree(tree)) == tree


@pytest.mark.slow
@patient
@given(updates())
def test_updates_survive_printing_and_parsing(tree: UpdateTree) -> None:
    assert parse_update_text(print_tree(tree)) == tree


@pytest.mark.slow
@patient
@given(conditions, st.sampled_from([" ", "\t", "\r\n", "   "]))
def test_space_between_tokens_has_no_meaning(tree: ConditionTree, space: str) -> None:
    spaced = space.join(token.text for token in tokenize(print_tree(tree)) if token.kind != END)
    assert parse_condition_text(spaced) == tree


@patient
@given(st.text(alphabet="ab#:.,()[]<>=+-0 \nANDORTISEBWLMVX!é", max_size=40))
def test_any_text_parses_or_is_refused(text: str) -> None:
    for parse in (parse_condition_text, parse_projection_text, parse_update_text):
        try:
            tree = parse(text)
        except ExpressionError:
            continue
        assert parse(print_tree(tree)) == tree
