"""Command-line options that several benchmarks have."""

import importlib.util
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import click

from trinamo.selfcheck.bench.harness import payload, systems
from trinamo.selfcheck.bench.harness.selection import SystemSelection
from trinamo.selfcheck.bench.harness.systems import PEERS

CONNECTIONS_MAX: Final = 1024
SECONDS_MAX: Final = 60.0

Callback = Callable[[click.Context, click.Parameter, str], object]
Command = Callable[..., Any]


def choices(allowed: tuple[str, ...]) -> Callback:
    """Return a callback that parses comma-separated words, each one of `allowed`."""

    def parse(context: click.Context, parameter: click.Parameter, value: str) -> tuple[str, ...]:
        found = tuple(dict.fromkeys(word.strip() for word in value.split(",") if word.strip()))
        for word in found:
            if word not in allowed:
                raise click.BadParameter(f"{word!r} is not one of {', '.join(allowed)}")
        return found

    return parse


def integers(least: int, most: int) -> Callback:
    """Return a callback that parses comma-separated whole numbers from `least` to `most`."""

    def parse(context: click.Context, parameter: click.Parameter, value: str | None) -> tuple[int, ...]:
        if value is None:
            return ()
        found = [word.strip() for word in value.split(",")]
        if not all(word.isdecimal() and least <= int(word) <= most for word in found):
            raise click.BadParameter(f"give numbers from {least} to {most}, separated by commas")
        return tuple(dict.fromkeys(map(int, found)))

    return parse


def number(name: str, least: int, most: int, default: int, text: str) -> Callable[[Command], Command]:
    """Return an option for a whole number."""
    kind = click.IntRange(least, most)
    return click.option(name, type=kind, default=default, show_default=True, help=text)


def connections(default: int) -> Callable[[Command], Command]:
    return number("--connections", 1, CONNECTIONS_MAX, default, "The number of connections.")


def seconds(default: float) -> Callable[[Command], Command]:
    kind = click.FloatRange(0.1, SECONDS_MAX)
    return click.option(
        "--seconds", type=kind, default=default, show_default=True, help="The length of each measurement."
    )


def peers(allowed: tuple[str, ...]) -> Callable[[Command], Command]:
    return click.option(
        "--peers",
        callback=choices(allowed),
        default="",
        help=f"Other servers to measure: {','.join(allowed)}.",
    )


def operations_from(default: str) -> Callable[[Command], Command]:
    return click.option(
        "--operations",
        callback=choices(payload.OPERATIONS),
        default=default,
        show_default=True,
        help="The operations to measure.",
    )


operations = operations_from("put,get")
cache = click.option(
    "--cache",
    type=click.Path(path_type=Path),
    default=systems.cache_directory,
    help="The directory where other servers are installed. [default: in the user's cache directory]",
)
rounds = click.option(
    "--rounds",
    "rounds_",
    type=click.IntRange(1, 50),
    default=3,
    show_default=True,
    help="How often everything is measured. Results are medians.",
)
as_json = click.option("--json", "as_json", is_flag=True, help="Print JSON.")


def checkouts(
    context: click.Context, parameter: click.Parameter, paths: tuple[Path, ...]
) -> tuple[Path, ...]:
    """Check that each directory has the source of Trinamo, and a name of its own to tell the results apart."""
    for path in paths:
        if not any(path.glob("*/trinamo")):
            raise click.BadParameter(f"{path} is not a checkout of Trinamo")
    if len({path.resolve().name for path in paths}) < len(paths):
        raise click.BadParameter("give directories with different names")
    return paths


also = click.option(
    "--also",
    multiple=True,
    callback=checkouts,
    type=click.Path(exists=True, file_okay=False, path_type=Path),
    help="Also measure the source of Trinamo in this directory, for example another git worktree.",
)
variants = click.option(
    "--variant",
    "variants",
    multiple=True,
    metavar="FLAGS",
    help="Also measure Trinamo with these flags of `trinamo dev`. {tmp} stands for a new directory."
    " A leading NAME=VALUE sets an environment variable. May be repeated.",
)


def plot_file(context: click.Context, parameter: click.Parameter, path: Path | None) -> Path | None:
    """Check that a plot can be drawn, before minutes are spent on measurements."""
    if path is None:
        return None
    if path.suffix not in (".svg", ".png") or not path.parent.is_dir():
        raise click.BadParameter("give a file that ends with .svg or .png, in a directory that exists")
    if importlib.util.find_spec("matplotlib") is None:
        raise click.BadParameter("this needs matplotlib, which the extra `trinamo[plot]` installs")
    return path


plot = click.option(
    "--plot",
    callback=plot_file,
    type=click.Path(dir_okay=False, path_type=Path),
    help="Also draw the results into this SVG or PNG file.",
)


def selected_systems(command: Command) -> Command:
    """Give a command the options that select systems, and pass them as the argument `selection`."""

    def with_selection(
        *arguments: Any,
        peers: tuple[str, ...],
        install_peers: bool,
        cache: Path,
        url: str | None,
        no_trinamo: bool,
        also: tuple[Path, ...],
        variants: tuple[str, ...],
        **options: Any,
    ) -> Any:
        selection = SystemSelection(
            peers=peers,
            install_peers=install_peers,
            cache=cache,
            url=url,
            with_trinamo=not no_trinamo,
            checkouts=also,
            variants=variants,
        )
        return command(*arguments, selection=selection, **options)

    with_selection.__doc__ = command.__doc__
    with_selection.__name__ = command.__name__
    with_selection.__click_params__ = getattr(command, "__click_params__", [])  # type: ignore[attr-defined]  # click's
    for option in (
        click.option("--no-trinamo", is_flag=True, help="Measure only the other servers."),
        click.option("--url", help="Measure the server at this URL instead of starting one."),
        cache,
        variants,
        also,
        click.option(
            "--install-peers", is_flag=True, help="Install the other servers first, with npm and pip."
        ),
        peers(PEERS),
    ):
        with_selection = option(with_selection)
    return with_selection
