"""The errors for an unknown command or option, with a suggestion.

Newer versions of click make suggestions too, but they miss lazy commands and offer hidden options.
"""

import os
import re
from collections.abc import Collection, Iterator, Sequence
from difflib import get_close_matches
from typing import Final

import click

from trinamo.base.shell import command_line

_NO_COMMAND: Final = re.compile(r"No such command (['\"])(.*)\1\.")  # click 8.1 has no class for this error
_EXTRA: Final = re.compile(r"Got unexpected extra arguments? \((.*)\)")
_SUGGESTIONS_MAX: Final = 3
_SYNONYMS: Final = {
    "serve": "dev",
    "server": "dev",
    "start": "dev",
    "up": "dev",
    "test": "run",
    "cost": "usage",
    "status": "nodes",
    "help": "--help",
    "ls": "list",
    "rm": "remove",
    "drop": "delete",
    "remove": "delete",
    "delete": "remove",
    "show": "describe",
    "pitr": "recovery",
    "--dbpath": "--data",
    "--verbose": "--log",
    "--template": "--init",
    "--template-file": "--init",
    "--dynamodb-tables": "--init",
}
"""Words that people know from other tools."""
_FEATURES: Final = {
    "chaos": (
        "To find bugs with your tests, run 'pytest --trinamo --dynamodb-chaos'"
        " or 'trinamo run --chaos -- COMMAND'."
    ),
    "demo": "To watch a sample application, run 'trinamo dev --demo'.",
    "simulate": "To simulate concurrent callers, decorate a test with @trinamo.testing.simulate.",
}
"""Hints for features that are not commands. The commands with their names are only their benchmarks."""


def explain(error: click.UsageError, arguments: Sequence[str]) -> str:
    """Return the message of an error in a call with these `arguments`."""
    context = error.ctx
    if context is not None and isinstance(error, click.NoSuchOption):
        # click takes -port for the short options -p, -o and so on.
        words = (each.partition("=")[0] for each in arguments)
        is_short = not error.option_name.startswith("--")
        typed = next((each for each in words if is_short and each.startswith(error.option_name)), None)
        return _unknown_option(typed or error.option_name, context)
    if context is not None and (found := _NO_COMMAND.fullmatch(error.message)):
        return f"{error.message} {_command_hint(found[2], context)}"
    if context is not None and (found := _EXTRA.fullmatch(error.message)):
        return error.message + _flag_hint(found[1], context)
    return error.format_message()


def _flag_hint(extra: str, context: click.Context) -> str:
    """Name the flag that a node or a file lacks."""
    flags = _flags(context.command, context)
    for value in extra, extra.partition(" ")[0]:
        for flag, fits in ("--node", re.fullmatch(r"n\d+", value)), ("--init", os.path.exists(value)):
            if fits and flag in flags:
                return f". Did you mean {command_line([flag, value])}?"
    return ""


def _unknown_option(typed: str, context: click.Context) -> str:
    flags = _flags(context.command, context)
    # pytest's options have a prefix, as in --dynamodb-chaos.
    nearest = _nearest("--" + typed.lstrip("-"), flags) or _nearest(typed.replace("--dynamodb-", "--"), flags)
    if not nearest and any(typed in _flags(command, context) for _, command in _commands(context)):
        return (
            f"No such option {typed!r} here. Put it after the command: {context.command_path} COMMAND {typed}"
        )
    return f"No such option {typed!r}. {_hint(nearest, context)}"


def _command_hint(typed: str, context: click.Context) -> str:
    features = get_close_matches(typed.lower(), _FEATURES, 1, 0.75)
    if features and context.parent is None:
        return _FEATURES[features[0]]
    return _hint(_nearest_commands(typed, context), context)


def _nearest_commands(typed: str, context: click.Context) -> list[str]:
    """Also finds subcommands, by their own name or by the name in the AWS CLI: `put`, `put-item`, `list-tables`."""
    paths = [path for path, _ in _commands(context)]
    words = _words(typed)
    inner = [
        path for path in paths if " " in path and words in (_words(path), _words(path.partition(" ")[2]))
    ]
    names = ["--help", *(path for path in paths if " " not in path)]
    return [name for name in names if _words(name) == words] or inner or _nearest(typed, names)


def _words(name: str) -> set[str]:
    return {word.removesuffix("s") for word in re.split("[-_ ]", name.lower()) if word}


def _nearest(typed: str, names: Collection[str]) -> list[str]:
    typed = typed.lower().replace("_", "-")
    if _SYNONYMS.get(typed) in names:
        return [_SYNONYMS[typed]]
    # The dashes that all flags share would make any two short flags look alike.
    bare, by_bare = typed.lstrip("-"), {name.lstrip("-"): name for name in names}
    begun = [name for name in by_bare if len(bare) > 1 and (name.startswith(bare) or bare.startswith(name))]
    found = get_close_matches(bare, by_bare, 1, 0.85) or begun or get_close_matches(bare, by_bare, 2, 0.7)
    return [by_bare[name] for name in found]


def _hint(names: Sequence[str], context: click.Context) -> str:
    if not names:
        return f"See '{context.command_path} --help'."
    return f"Did you mean {' or '.join(map(repr, names[:_SUGGESTIONS_MAX]))}?"


def _flags(command: click.Command, context: click.Context) -> list[str]:
    options = (each for each in command.get_params(context) if isinstance(each, click.Option))
    return [flag for each in options if not each.hidden for flag in (*each.opts, *each.secondary_opts)]


def _commands(context: click.Context) -> Iterator[tuple[str, click.Command]]:
    """Yield the commands below a group, each with the words that call it."""
    group = context.command
    if not isinstance(group, click.Group):
        return
    for name in group.list_commands(context):
        command = group.get_command(context, name)
        if command is not None:
            yield name, command
            for path, inner in _commands(click.Context(command, parent=context)):
                yield f"{name} {path}", inner
