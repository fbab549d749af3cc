"""Each row of the gate's table, without a process."""

import pytest

from trinamo.testing.chaos_adapter.isolation.gate_rules import (
    Effect,
    History,
    Phase,
    Sender,
    needs_notice,
    permits,
)

REPEATED, MADE_UP = History(has_repeated=True), History(has_repeated=True, has_made_up=True)
EFFECTS = {
    "file": Effect(REPEATED),
    "socket": Effect(REPEATED, uses_connection=True),
    "application": Effect(REPEATED, in_code_under_test=True),
    "before repeats": Effect(History(), uses_connection=True, in_code_under_test=True),
    "deletion": Effect(REPEATED, in_code_under_test=True, releases=True),
    "fixture": Effect(REPEATED, uses_connection=True, in_fixture=True),
    "comment": Effect(REPEATED, uses_connection=True, is_allowed=True),
    "flag": Effect(REPEATED, uses_connection=True, is_allowed=True, are_all_allowed=True),
    "flag, made up": Effect(MADE_UP, uses_connection=True, is_allowed=True, are_all_allowed=True),
}
ANYTHING = set(EFFECTS)
ALLOWED = {"comment", "flag", "flag, made up"}
HARMLESS = {"file", "before repeats", *ALLOWED}
TABLE = {
    Sender.HOST: ANYTHING,
    Sender.HOOK: ANYTHING,
    Sender.PLUGIN_THREAD: ANYTHING,
    Sender.FIXTURE_WITH_EFFECTS: ANYTHING,
    Sender.CLEANUP: ANYTHING,
    Sender.TEST: {"deletion", *HARMLESS},
    Sender.PROJECT_THREAD: {"fixture", *HARMLESS},
    Sender.REPORTER_THREAD: {"fixture", *HARMLESS},
    Sender.LIBRARY_THREAD: {"flag"},
    Sender.PLUGIN_EXIT_HANDLER: ANYTHING,
    Sender.TEST_EXIT_HANDLER: ANYTHING,
    Sender.OTHER_EXIT_HANDLER: {"deletion", *ALLOWED},
    Sender.REPEAT_EXIT_HANDLER: set(),
}
AFTER_TESTS = TABLE | {Sender.REPORTER_THREAD: ANYTHING}


def permitted(phase, sender):
    return {name for name, effect in EFFECTS.items() if permits(phase, sender, effect)}


@pytest.mark.parametrize("sender", Sender)
def test_the_open_gate_stops_nothing(sender):
    assert permitted(Phase.OPEN, sender) == ANYTHING


@pytest.mark.parametrize("sender", Sender)
def test_the_closed_gate_permits_only_the_row_of_the_sender(sender):
    assert permitted(Phase.HIDDEN, sender) == TABLE[sender]
    for phase in set(Phase) - {Phase.OPEN, Phase.HIDDEN}:
        assert permitted(phase, sender) == AFTER_TESTS[sender], phase


@pytest.mark.parametrize(
    ("phase", "sender", "expected"),
    [
        (Phase.HIDDEN, Sender.CLEANUP, {"socket", "application", "fixture"}),
        (Phase.REPORTING, Sender.REPORTER_THREAD, {"socket", "application", "fixture"}),
        (Phase.EXITING, Sender.TEST_EXIT_HANDLER, {"socket", "application", "fixture"}),
        (Phase.REPORTING, Sender.HOOK, {"application"}),
        (Phase.HIDDEN, Sender.HOOK, set()),
        (Phase.HIDDEN, Sender.REPORTER_THREAD, set()),
        (Phase.EXITING, Sender.PLUGIN_EXIT_HANDLER, set()),
    ],
)
def test_a_possible_flush_by_test_code_gets_a_notice(phase, sender, expected):
    assert {name for name, effect in EFFECTS.items() if needs_notice(phase, sender, effect)} == expected
