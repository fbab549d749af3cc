"""`trinamo run` and the plugin in its command may have different versions."""

import attrs

from trinamo.findings.model import Finding
from trinamo.testing.chaos.reports.handover import _for_any_version, _newer_fields

KNOWN_IN_0_17 = """kind confirmed title evidence fix why lines related request steps expected actual table cost test repeat
accept times origin helpers rule updates catch last_read lacks_trigger was_advice is_new_race earlier_catch
is_newly_confirmed"""


def test_a_new_field_of_a_finding_stays_out_of_the_part_that_version_0_17_reads():
    found = dict.fromkeys(attrs.fields_dict(Finding), "set") | {"confirmed_since": "0.16"}
    older = _for_any_version(found)
    assert older.keys() <= set(KNOWN_IN_0_17.split())
    assert older["is_new_race"]
    assert found.keys() - older.keys() - _newer_fields(found).keys() == {"repeat_in_files"}
