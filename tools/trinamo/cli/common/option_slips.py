"""Checks the options of every command for slips: an empty place, or several values where one is used.

Mostly the last value counts, so that a script can override the options of a wrapper. Values are not shown: some are secret.
"""

from collections.abc import Iterator
from typing import Final

import click

_PLACES: Final = frozenset(
    {"--region", "--profile", "--account", "--aws", "--sandbox", "--table", "--index"}
    | {f"--{side}-{name}" for side in ("source", "target") for name in ("region", "profile")}
)
"""These say where a command acts. An empty value comes from an unset shell variable."""
_ADDING: Final = {
    "--if": "join the conditions with AND",
    "--filter": "join the conditions with AND",
    "--select": "separate the names with commas",
    "--table": "run the command once for each",
    "--operation": "run the command once for each",
}
"""Users expect a second value of these to add to the first."""


def check_options(command: click.Command, arguments: list[str], parent: click.Context) -> None:
    """Check the arguments of a command and of its subcommands. Raises `click.UsageError`."""
    if parent.resilient_parsing:  # the shell is completing a word
        return
    # The command reports wrong calls itself.
    settings = {**command.context_settings, "resilient_parsing": True}
    context = command.context_class(command, parent=parent, **settings)
    values, rest, occurrences = command.make_parser(context).parse_args(list(arguments))
    options = [each for each in occurrences if isinstance(each, click.Option)]
    for option in options:
        if _flag(option) in _PLACES and values.get(str(option.name)) == "":
            raise click.UsageError(f"{_flag(option)} is empty: give it a value, or omit it")
    for name in _repeated(options):
        if name in _ADDING:
            raise click.UsageError(f"{name} is given more than once: {_ADDING[name]}")
        warn_of_replaced(name)
    if isinstance(command, click.Group) and rest and (inner := command.get_command(context, rest[0])):
        check_options(inner, rest[1:], parent)


def warn_of_replaced(name: str) -> None:
    """Tell the user that only the last value of `name` counts."""
    from trinamo.base.text import printable

    click.echo(f"trinamo: {printable(name)} is given more than once; only the last one is used", err=True)


def _flag(option: click.Option) -> str:
    return max(option.opts, key=len)


def _repeated(options: list[click.Option]) -> Iterator[str]:
    by_name: dict[str | None, list[click.Option]] = {}
    for each in options:
        if not each.multiple and not each.count:
            by_name.setdefault(each.name, []).append(each)
    for given in by_name.values():
        distinct = list(dict.fromkeys(given))
        is_one_switch = len(distinct) == 1 and given[0].is_flag and not given[0].secondary_opts
        if len(given) > 1 and not is_one_switch:
            yield " or ".join(map(_flag, distinct))
