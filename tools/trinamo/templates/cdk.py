"""CDK's cloud assemblies, such as `cdk.out`. Their manifests say which templates are deployed, and where."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Final, NamedTuple

from trinamo.templates.documents import parse, read_source
from trinamo.templates.reading import members

TEMPLATES: Final = "*.template.json"

_MANIFEST: Final = "manifest.json"
_ENVIRONMENT: Final = re.compile(r"aws://(?:([0-9]{12})|[^/]*)/(?:unknown-region|(.+))")


class CdkStack(NamedTuple):
    """A template, with the account and the Region of its stack if the app names them."""

    path: Path
    account: str | None = None
    region: str | None = None


def is_assembly(directory: Path) -> bool:
    """Return whether `cdk synth` wrote a directory."""
    has_output = any(directory.glob(TEMPLATES)) or any(directory.glob("assembly-*"))
    return has_output and (directory / _MANIFEST).is_file()


def stacks_of(directory: Path) -> Iterator[CdkStack]:
    """Yield the stacks of an assembly and of its stages. Raises `ValueError`."""
    artifacts = None
    if (directory / _MANIFEST).is_file():
        source = read_source(directory / _MANIFEST)
        artifacts = members(members(parse(source), source).get("artifacts"), source.at("artifacts"))
    if not artifacts:  # nothing tells leftovers apart
        yield from map(CdkStack, sorted(directory.glob(TEMPLATES)))
        for stage in _stages(directory):
            yield from stacks_of(stage)
        return
    for _, artifact in sorted(artifacts.items()):
        match artifact:
            case {"properties": {"templateFile": str(name)}}:
                named = _ENVIRONMENT.fullmatch(str(artifact.get("environment")))
                yield CdkStack(directory / name, *(named.groups() if named else ()))
            case {"properties": {"directoryName": str(name)}} if directory / name in _stages(directory):
                yield from stacks_of(directory / name)
            case {"properties": {"directoryName": str(name)}}:
                yield CdkStack(directory / name / _MANIFEST)  # it is missing, which its reader reports


def templates_in(directory: Path) -> list[Path]:
    """Return all templates of an assembly, also those that earlier runs of `cdk synth` left behind."""
    return sorted(directory.glob(TEMPLATES)) + [
        each for stage in _stages(directory) for each in templates_in(stage)
    ]


def _stages(directory: Path) -> list[Path]:
    return [path for path in sorted(directory.glob("assembly-*")) if path.is_dir() and not path.is_symlink()]
