"""The help of the commands, and the suggestions after a typo."""

import re

import pytest

from cli.calls import error_of, output_of
from trinamo.cli.main import trinamo
from trinamo.faults import InvalidFault
from trinamo.faults.verbs import read_verb


def sections_of(*command):
    """Return the first word of each entry in the help, by section."""
    found = re.findall(r"^(\w.*):\n((?:  .*\n)+)", "\n".join(output_of(*command, "--help")) + "\n", re.M)
    return {title: re.findall(r"^  ([\w-]+)", entries, re.M) for title, entries in found}


def test_the_help_groups_all_commands_and_starts_with_dev():
    sections = sections_of()
    assert sections["Run a cluster"][:2] == ["dev", "run"]
    assert list(sections)[:2] == ["Options", "Run a cluster"]
    assert set(trinamo.list_commands(None)) <= {name for each in sections.values() for name in each}


@pytest.mark.parametrize(("command", "first"), [("dev", "--port"), ("run", "--init"), ("node", "--id")])
def test_every_flag_is_in_one_section_and_the_common_flags_come_first(command, first):
    sections = sections_of(command)
    assert next(iter(sections)) == "Common options"
    assert sections["Common options"][0] == first
    assert sections.pop("Other options") == ["-h"]
    options = [each for each in trinamo.get_command(None, command).params if each.opts[0].startswith("-")]
    listed = [flag for each in sections.values() for flag in each if flag.startswith("-")]
    assert sorted(listed) == sorted(each.opts[0] for each in options if not each.hidden)


def test_the_help_groups_all_faults():
    sections = sections_of("fault")
    assert "replica-lag" in sections["Region faults"]
    visible = [name for name, each in trinamo.get_command(None, "fault").commands.items() if not each.hidden]
    del sections["Options"]
    assert sorted(name for each in sections.values() for name in each) == sorted(visible)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("typed", "ending"),
    [
        ("snapshto", "No such command 'snapshto'. Did you mean 'snapshot'?"),
        ("FAULTS", "Did you mean 'fault'?"),
        ("cred", "Did you mean 'credentials'?"),
        ("start", "Did you mean 'dev'?"),
        ("help", "Did you mean '--help'?"),
        ("put", "Did you mean 'item put'?"),
        ("list-tables", "Did you mean 'table list'?"),
        ("chaos", "'trinamo run --chaos -- COMMAND'."),
        ("chaos -- npm test", "COMMAND'."),
        ("choas", "COMMAND'."),
        ("simulate", "@trinamo.testing.simulate."),
        ("Simulate --help", "@trinamo.testing.simulate."),
        ("simulation", "@trinamo.testing.simulate."),
        ("simm", "Did you mean 'sim'?"),
        ("bench choas", "Did you mean 'chaos'?"),
        ("zebra", "No such command 'zebra'. See 'trinamo --help'."),
        ("table craete", "Did you mean 'create'?"),
        ("table drop", "Did you mean 'delete'?"),
        ("fault stale_reads", "Did you mean 'stale-reads'?"),
        ("fault throtle", "Did you mean 'throttle'?"),
        ("fault fail-aftr", "Did you mean 'fail-after'?"),  # an older name, not its opposite fail-before
        ("dev --trottling", "No such option '--trottling'. Did you mean '--throttling'?"),
        ("dev -nodes=0", "No such option '-nodes'. Did you mean '--nodes'?"),
        ("dev --zoo", "See 'trinamo dev --help'."),
        ("run --procesess", "See 'trinamo run --help'."),  # `run` rejects --processes
        ("table list --endpoint-url x", "Did you mean '--endpoint'?"),
        ("--endpoint x table list", "Put it after the command: trinamo COMMAND --endpoint"),
    ],
)
def test_an_unknown_name_gets_a_suggestion(typed, ending):
    assert error_of(*typed.split(), status=2).endswith(f"{ending}\n")


def test_the_control_api_suggests_a_verb():
    with pytest.raises(InvalidFault, match=r"did you mean 'region_outage'\?"):
        read_verb({"verb": "region-outage"})


@pytest.mark.parametrize("command", ["trinamo dev --demo", "pytest --trinamo", "trinamo run --chaos"])
def test_the_help_names_the_first_steps(command):
    assert command in "\n".join(output_of("--help"))
