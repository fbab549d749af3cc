"""Warns about an empty value, as from an unset shell variable, in an option that says where a command acts."""

import click


def warn_if_empty(context: click.Context, parameter: click.Parameter, value: str | None) -> str | None:
    """Return the value of an option. An empty one is no error, because a script may pass an optional variable."""
    if value == "" and not context.resilient_parsing:
        from trinamo.cli.common.output import warn

        warn(f"{parameter.opts[0]} is empty, so this command may act on other tables than you meant")
    return value
