"""A repeated option adds to the earlier one, or is an error, or a warning says that it replaces it."""

import subprocess
import sys

import click
import pytest

from cli.calls import run_in_process
from templates.declaring import Project, resource
from trinamo.cli.common.option_slips import check_options
from trinamo.cli.main import trinamo
from trinamo.cli.serve.dev import dev, read_dev_server

WARNING = "trinamo: {} is given more than once; only the last one is used\n"


def options_below(group, context, words=()):
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        yield from (((*words, name), each) for each in command.params if isinstance(each, click.Option))
        if isinstance(command, click.Group):
            yield from options_below(command, context, (*words, name))


@pytest.mark.slow
def test_every_option_of_every_command_is_repeatable_or_fails_or_warns(capsys):
    context = click.Context(trinamo)
    options = [(words, each) for words, each in options_below(trinamo, context) if not each.is_flag]
    assert len(options) > 200
    for (first, *words), option in options:
        flag = max(option.opts, key=len)
        twice = [*words, flag, *"1" * option.nargs, flag, *"2" * option.nargs]
        if flag in ("--if", "--filter", "--select", "--table", "--operation") and not option.multiple:
            with pytest.raises(click.UsageError, match=f"{flag} is given more than once"):
                check_options(trinamo.get_command(context, first), twice, context)
            continue
        check_options(trinamo.get_command(context, first), twice, context)
        assert capsys.readouterr().err == ("" if option.multiple else WARNING.format(flag)), (first, words)


def test_the_last_value_is_used_and_a_repeated_switch_loses_nothing(cluster):
    ended = run_in_process(
        "table", "list", "--endpoint=ftp://a", "--json", "--json", "--endpoint", cluster.url
    )
    assert (ended.status, ended.stderr) == (0, WARNING.format("--endpoint"))


def test_init_reads_each_of_its_files_and_a_parameter_with_two_values_is_named(tmp_path, capsys):
    maps = {"Parameters": {"Name": {"Type": "String"}}, "Resources": {"M": resource({"Ref": "Name"})}}
    Project(tmp_path, {"a.json": {"Resources": {"B": resource("books")}}, "b.json": maps})
    words = [f"--init={tmp_path / name}" for name in ("a.json", "b.json")]
    with dev.make_context(
        "dev", [*words, "--parameter=Name=old", "--parameter=Name=maps"], **trinamo.context_settings
    ) as context:
        server = read_dev_server(**context.params)
    assert {table.name for table in server.tables} == {"books", "maps"}
    assert capsys.readouterr().err == WARNING.format("--parameter Name")


@pytest.mark.slow
def test_an_option_of_pytest_that_replaces_one_of_addopts_is_named(tmp_path):
    settings = "[pytest]\naddopts = --dynamodb-seed 1\nfilterwarnings = error"
    test = "def test_seed(pytestconfig):\n  assert pytestconfig.option.dynamodb_seed == 2"
    Project(tmp_path, {"pytest.ini": settings, "test_seed.py": test})
    command = [
        sys.executable,
        "-m",
        "pytest",
        "--dynamodb-seed=2",
        "--dynamodb-seed=2",
    ]
    ended = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True)
    assert (ended.returncode, ended.stderr) == (0, WARNING.format("--dynamodb-seed"))
