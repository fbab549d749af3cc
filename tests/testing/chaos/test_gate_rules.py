"""Each row of the gate's table, without a process."""

import pytest

from trinamo.testing.chaos_adapter.isolation.gate_rules import (
    ContactFacts,
    ContactMaker,
    History,
    Phase,
    needs_notice,
    permits,
)

REPEATED, MADE_UP = History(has_repeated=True), History(has_repeated=True, has_made_up=True)
EFFECTS = {
    "file": ContactFacts(REPEATED),
    "socket": ContactFacts(REPEATED, uses_connection=True),
    "application": ContactFacts(REPEATED, in_code_under_test=True),
    "before repeats": ContactFacts(History(), uses_connection=True, in_code_under_test=True),
    "deletion": ContactFacts(REPEATED, in_code_under_test=True, releases=True),
    "fixture": ContactFacts(REPEATED, uses_connection=True, in_fixture=True),
    "comment": ContactFacts(REPEATED, uses_connection=True, is_allowed=True),
    "flag": ContactFacts(REPEATED, uses_connection=True, is_allowed=True, are_all_allowed=True),
    "flag, made up": ContactFacts(MADE_UP, uses_connection=True, is_allowed=True, are_all_allowed=True),
}
ANYTHING = set(EFFECTS)
ALLOWED = {"comment", "flag", "flag, made up"}
HARMLESS = {"file", "before repeats", *ALLOWED}
TABLE = {
    ContactMaker.HOST: ANYTHING,
    ContactMaker.HOOK: ANYTHING,
    ContactMaker.PLUGIN_THREAD: ANYTHING,
    ContactMaker.FIXTURE_WITH_EFFECTS: ANYTHING,
    ContactMaker.CLEANUP: ANYTHING,
    ContactMaker.TEST: {"deletion", *HARMLESS},
    ContactMaker.PROJECT_THREAD: {"fixture", *HARMLESS},
    ContactMaker.REPORTER_THREAD: {"fixture", *HARMLESS},
    ContactMaker.LIBRARY_THREAD: {"flag"},
    ContactMaker.PLUGIN_EXIT_HANDLER: ANYTHING,
    ContactMaker.TEST_EXIT_HANDLER: ANYTHING,
    ContactMaker.OTHER_EXIT_HANDLER: {"deletion", *ALLOWED},
    ContactMaker.REPEAT_EXIT_HANDLER: set(),
}
AFTER_TESTS = TABLE | {ContactMaker.REPORTER_THREAD: ANYTHING}


def permitted(phase, sender):
    return {name for name, effect in EFFECTS.items() if permits(phase, sender, effect)}


@pytest.mark.parametrize("sender", ContactMaker)
def test_the_open_gate_stops_nothing(sender):
    assert permitted(Phase.OPEN, sender) == ANYTHING


@pytest.mark.parametrize("sender", ContactMaker)
def test_the_closed_gate_permits_only_the_row_of_the_sender(sender):
    assert permitted(Phase.HIDDEN, sender) == TABLE[sender]
    for phase in set(Phase) - {Phase.OPEN, Phase.HIDDEN}:
        assert permitted(phase, sender) == AFTER_TESTS[sender], phase


@pytest.mark.parametrize(
    ("phase", "sender", "expected"),
    [
        (Phase.HIDDEN, ContactMaker.CLEANUP, {"socket", "application", "fixture"}),
        (Phase.REPORTING, ContactMaker.REPORTER_THREAD, {"socket", "application", "fixture"}),
        (Phase.EXITING, ContactMaker.TEST_EXIT_HANDLER, {"socket", "application", "fixture"}),
        (Phase.REPORTING, ContactMaker.HOOK, {"application"}),
        (Phase.HIDDEN, ContactMaker.HOOK, set()),
        (Phase.HIDDEN, ContactMaker.REPORTER_THREAD, set()),
        (Phase.EXITING, ContactMaker.PLUGIN_EXIT_HANDLER, set()),
    ],
)
def test_a_possible_flush_by_test_code_gets_a_notice(phase, sender, expected):
    assert {name for name, effect in EFFECTS.items() if needs_notice(phase, sender, effect)} == expected
