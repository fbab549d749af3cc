"""Lets `trinamo dev` take the command line of DynamoDB Local, beside its own options (docs/server/containers.md)."""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

import click

from trinamo.cli.common.option_slips import warn_of_replaced
from trinamo.cli.common.sections import SectionedCommand

_WITH_VALUE: Final = ("jar", "port", "dbPath", "cors")
_SWITCHES: Final = (
    "sharedDb", "inMemory", "delayTransientStatuses", "optimizeDbBeforeStartup", "disableTelemetry", "help", "version"
)  # fmt: skip
_FOR_JVM: Final = re.compile(r"-[DX].+|-server|--(add-opens|enable-native-access)=.+")
_FOLDER: Final = "trinamo-data"  # -dbPath is often the working directory, which has other files


class DevCommand(SectionedCommand):
    """Passes the options of DynamoDB Local as `local`, by name, if there are any."""

    def parse_args(self, context: click.Context, arguments: list[str]) -> list[str]:
        options = [each for each in self.get_params(context) if isinstance(each, click.Option)]
        local, rest = _split(arguments, {name: not each.is_flag for each in options for name in each.opts})
        if "version" in local:
            from importlib.metadata import version

            click.echo(f"trinamo {version('trinamo')}")
            context.exit()
        own = {each.partition("=")[0] for each in rest}
        extra = super().parse_args(context, [*_translate(local, own), *rest] if local else rest)
        if local:
            context.params["local"] = local
        return extra


def _split(arguments: Sequence[str], takes_value: Mapping[str, bool]) -> tuple[dict[str, str], list[str]]:
    local: dict[str, str] = {}
    rest: list[str] = []
    words = iter(arguments)
    for word in words:
        flag, equals, value = word.partition("=")
        name = flag.lstrip("-") if flag.startswith("-") else ""
        if flag in takes_value:
            rest.append(word)
            if takes_value[flag] and not equals and (following := next(words, None)) is not None:
                rest.append(following)
        elif name in _WITH_VALUE:
            value = value if equals else next(words, "")
            if not value or value.startswith("-"):
                raise click.UsageError(f"{flag} needs a value")
            if name in local:
                warn_of_replaced(flag)
            local[name] = value
        elif name in _SWITCHES and not equals:
            local[name] = "true"
        elif not (_FOR_JVM.fullmatch(word) and "-jar" in arguments and "jar" not in local):
            rest.append(word)
    return local, rest


def _translate(local: Mapping[str, str], own: Collection[str]) -> Iterator[str]:
    if "help" in local:
        yield "--help"
    if "sharedDb" in local:
        yield "--shared"
    if "port" in local:
        yield f"--port={local['port']}"
    for origin in filter(None, map(str.strip, local.get("cors", "").split(","))):
        is_domain = origin != "*" and "://" not in origin
        yield from (
            f"--cors={scheme}{origin}" for scheme in (("http://", "https://") if is_domain else ("",))
        )
    if "delayTransientStatuses" in local:
        _note("-delayTransientStatuses is ignored; --mode realistic shows transient statuses")
    places = [f"-{name}" for name in ("inMemory", "dbPath") if name in local]
    places += [name for name in ("--data", "--upstream") if name in own]
    if len(places) > 1:
        raise click.UsageError(f"{' and '.join(places)} cannot be used together")
    # DynamoDB Local writes to the working directory by default. Without -jar, the default is ours.
    if "dbPath" in local or ("jar" in local and not places):
        yield f"--data={_data_folder(Path(local.get('dbPath', '.')))}"


def _data_folder(path: Path) -> Path:
    if any(path.glob("*.db")) and not (path / _FOLDER).exists():
        _note("the .db files of DynamoDB Local are not read or changed; `trinamo copy` moves their tables")
    return path / _FOLDER


def _note(text: str) -> None:
    click.echo(f"trinamo: {text}", err=True)


def banner(local: Mapping[str, str], port: int, *, in_memory: bool) -> str:
    """Return the lines that wait strategies look for in the log of DynamoDB Local."""
    settings = {
        "Port": port,
        "InMemory": str(in_memory).lower(),
        "DbPath": local.get("dbPath", "null"),
        "SharedDb": local.get("sharedDb", "false"),
        "shouldDelayTransientStatuses": "false",
        "CorsParams": local.get("cors", "null"),
    }
    lines = (f"{name}:\t{value}" for name, value in settings.items())
    return "\n".join(("Initializing DynamoDB Local with the following configuration:", *lines))
