"""Accept comments, and the names in them."""

import pytest

from trinamo.bugs.advice.findings import AdviceRule, accepted_rules
from trinamo.bugs.sources.accepts import accepted_by_line


@pytest.mark.parametrize(("path", "sign"), [("a.py", "#"), ("a.ts", "//"), ("a.go", "/*")])
@pytest.mark.parametrize(
    ("words", "names"),
    [
        ("throttle because a race is impossible", {"throttle"}),
        ("throttle (race is checked elsewhere)", {"throttle"}),
        ("throttle - conflict is not", {"throttle"}),
        ("throttle, race and `index_lag`: stale_reads matter", {"throttle", "race", "index_lag"}),
        ("read-then-write fail_after expired-item", {"race", "lost_answer", "expired_item"}),
        ("race  # advice: accept hot-key", {"race", "hot_key"}),
        ("no race", set()),
    ],
)
def test_names_end_where_the_reason_begins(path, sign, words, names):
    found = accepted_by_line(path, f"before()\n{sign} chaos: accept {words} */\nsend()\nafter()\n")
    assert [found.get(number, set()) for number in (1, 3, 4)] == [set(), names, set()]


@pytest.mark.parametrize(("path", "sign"), [("a.py", "#"), ("a.ts", "//")])
@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_comment_on_the_last_line_counts_for_the_statement(path, sign, end):
    text = end.join(["send(", "    key,", f")  {sign} advice: accept race"])
    assert accepted_by_line(path, text)[1] == {"race"}


@pytest.mark.parametrize("rule", AdviceRule)
def test_each_rule_of_the_adviser_is_accepted_by_its_id(rule):
    assert accepted_rules(accepted_by_line("a.py", f"send()  # advice: accept {rule.id}")[1]) == {rule.id}
