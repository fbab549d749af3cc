"""The one run of `trinamo run --chaos` that is cheap enough for the quick tests."""

from cli.run.test_chaos import Project, marked, reported


def test_a_race_is_confirmed_if_a_thread_writes_and_the_table_and_key_are_random(tmp_path):
    result = Project(tmp_path).chaos(
        "own_table", flags=["--chaos-only=race"], tells="sandboxes outcomes header threads"
    )
    assert (result.returncode, len(reported(result))) == (1, 1), result.stderr
    assert reported(result) <= marked("bug")
    assert "'stock': 3" in result.stderr, "the replayed caller has changed the item of this execution"
