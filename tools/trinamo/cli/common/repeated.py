"""Warns about an option that takes one value and is given several times, for every command.

The last value still counts, so that a script can override the options of a wrapper. Values are not shown: some are secret.
"""

from collections.abc import Iterator

import click


def warn_of_repeated(command: click.Command, arguments: list[str], parent: click.Context) -> None:
    """Write a line to stderr for each repeated option in the arguments of a command and of its subcommands."""
    if not parent.resilient_parsing:  # the shell is completing a word
        for name in _repeated(command, arguments, parent):
            warn_of_replaced(name)


def warn_of_replaced(name: str) -> None:
    """Tell the user that only the last value of `name` counts."""
    from trinamo.base.text import printable

    click.echo(f"trinamo: {printable(name)} is given more than once; only the last one is used", err=True)


def _repeated(command: click.Command, arguments: list[str], parent: click.Context) -> Iterator[str]:
    # The command reports wrong calls itself.
    settings = {**command.context_settings, "resilient_parsing": True}
    context = command.context_class(command, parent=parent, **settings)
    _, rest, occurrences = command.make_parser(context).parse_args(list(arguments))
    by_name: dict[str | None, list[click.Option]] = {}
    for each in occurrences:
        if isinstance(each, click.Option) and not each.multiple and not each.count:
            by_name.setdefault(each.name, []).append(each)
    for given in by_name.values():
        distinct = list(dict.fromkeys(given))
        is_one_switch = len(distinct) == 1 and given[0].is_flag and not given[0].secondary_opts
        if len(given) > 1 and not is_one_switch:
            yield " or ".join(max(each.opts, key=len) for each in distinct)
    if isinstance(command, click.Group) and rest and (inner := command.get_command(context, rest[0])):
        yield from _repeated(inner, rest[1:], context)
