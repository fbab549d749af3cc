"""The folder `amplify` of a project, the models in its schemas, and the parameter values that Amplify keeps for each template."""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

from trinamo.templates.accounting import shortened
from trinamo.templates.documents import read_source
from trinamo.templates.reading import Reading, Request, members

_TEMPLATE: Final = "cloudformation-template"
BUILD_API: Final = "run `amplify api gql-compile`"
_BUILD_DATA: Final = "run `npx ampx sandbox --once`, which also deploys them to AWS"
_GRAPHQL_TEXT: Final = re.compile(r'""".*?"""|#[^\n]*', re.DOTALL)
_GRAPHQL_TYPE: Final = re.compile(r"^\s*type\s+(\w+)((?>[^{(]|\([^)]*\))*+)", re.MULTILINE)
"""The name of a type and its directives, whose arguments may have braces."""
_RENAMED: Final = re.compile(r'@mapsTo\(\s*name\s*:\s*"(\w+)"')
_TYPESCRIPT_COMMENT: Final = re.compile(r"""('[^'\n]*'|"[^"\n]*")|/\*.*?\*/|//[^\n]*""", re.DOTALL)
"""A comment, or a string in group 1, in which no comment begins."""
_TYPESCRIPT_MODEL: Final = re.compile(r"""\b(\w+)['"]?\s*:\s*a\s*\.model\(""")


def _backend(directory: Path) -> Path | None:
    backend = directory if directory.resolve().name == "backend" else directory / "backend"
    return backend if (backend / "backend-config.json").is_file() else None


def templates_in(directory: Path) -> list[Path]:
    """Return the templates of the storage resources, if this is the folder `amplify` or its `backend`."""
    backend = _backend(directory)
    if backend is None:
        return []
    found: list[Path] = []
    for resource in sorted(backend.glob("storage/*")):
        built, old = (sorted(each.glob(f"*{_TEMPLATE}.json")) for each in (resource / "build", resource))
        found += built or old or resource.glob("cli-inputs.json")  # its reader says how to build it
    return found


def apis_in(directory: Path) -> list[Path]:
    """Return the root templates of the built GraphQL APIs. Each model is a nested stack."""
    backend = _backend(directory)
    return [] if backend is None else sorted(backend.glob(f"api/*/build/{_TEMPLATE}.json"))


def assembly_of(directory: Path) -> Path | None:
    """Return what CDK has built from the folder `amplify` of a Gen 2 project."""
    project = directory.parent if directory.name == "amplify" else directory / ".."
    assembly = project / ".amplify/artifacts/cdk.out"
    return assembly if (directory / "backend.ts").is_file() and assembly.is_dir() else None


def missing_models(directory: Path, tables: Collection[str], given: Collection[Path]) -> Iterator[str]:
    """Yield a note for each schema with models that have no table, because its build is missing or old."""
    built = {name.partition("-")[0] for name in tables}
    for folder in directory, directory / "amplify":
        is_below = folder != directory
        if is_below and folder.resolve() in given:
            continue
        for schema, models, remedy in _schemas(folder):
            if is_below:
                is_built = apis_in(folder) or assembly_of(folder)
                remedy = f"give {folder}" if is_built else f"{remedy}, and give {folder}"
            if missing := [each for each in models if each not in built]:
                yield f"{schema}: there is no table for {shortened(missing)}: {remedy}"


def _schemas(folder: Path) -> Iterator[tuple[Path, list[str], str]]:
    """Yield each schema, the names with which the tables of its models begin, and how to build them."""
    backend = _backend(folder)
    if backend is not None:
        for path in sorted(
            [*backend.glob("api/*/schema.graphql"), *backend.glob("api/*/schema/**/*.graphql")]
        ):
            types = _GRAPHQL_TYPE.findall(_GRAPHQL_TEXT.sub("", _text(path)))
            models = [[name, *_RENAMED.findall(rest)][-1] for name, rest in types if "@model" in rest]
            yield path, models, BUILD_API
    if (folder / "backend.ts").is_file():
        path = folder / "data/resource.ts"
        yield path, _TYPESCRIPT_MODEL.findall(_TYPESCRIPT_COMMENT.sub(r"\1", _text(path))), _BUILD_DATA


def _text(path: Path) -> str:
    with suppress(ValueError, OSError):
        return read_source(path).text if path.is_file() else ""
    return ""


def parameters_of(reading: Reading, template: Path) -> Request:
    """Return the values beside a template. Amplify replaces the objects among them when it deploys."""
    if template.stem.endswith(_TEMPLATE) and (path := template.with_name("parameters.json")).is_file():
        source, tree = reading.include(path)
        return {name: each for name, each in members(tree, source).items() if not isinstance(each, dict)}
    return {}
