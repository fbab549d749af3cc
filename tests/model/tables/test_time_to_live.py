"""Claims about enabling and disabling the time to live of a table."""

import pytest

from trinamo.model.requests.errors import ApiError
from trinamo.model.settings.time_to_live import with_time_to_live
from trinamo.model.tables.keys import KeyAttribute, KeySchema
from trinamo.model.tables.specs import BillingMode, TableSpec

KEYS = KeySchema(KeyAttribute("pk", "S"))
SPEC = TableSpec("tab", KEYS.attributes, KEYS, BillingMode.PAY_PER_REQUEST)


def test_without_an_interval_a_node_whose_clock_is_behind_can_change_it_again() -> None:
    enabled = with_time_to_live(SPEC, "at", enabled=True, now=10.0, interval_s=0)
    assert with_time_to_live(enabled, "at", enabled=False, now=9.9, interval_s=0).time_to_live is None


def test_it_cannot_be_changed_again_within_the_interval() -> None:
    enabled = with_time_to_live(SPEC, "at", enabled=True, now=10.0, interval_s=60)
    for now in (9.9, 69.9):
        with pytest.raises(ApiError, match="multiple times within a fixed interval"):
            with_time_to_live(enabled, "at", enabled=False, now=now, interval_s=60)
    assert with_time_to_live(enabled, "at", enabled=False, now=70.0, interval_s=60).time_to_live is None
