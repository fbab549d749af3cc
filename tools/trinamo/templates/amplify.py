"""The folder `amplify` of a project, and the parameter values that Amplify keeps for each template."""

from pathlib import Path
from typing import Final

from trinamo.server.init.unknown import Setting
from trinamo.templates.reading import Reading, Request, members

_TEMPLATE: Final = "cloudformation-template"


def templates_in(directory: Path) -> list[Path]:
    """Return the templates of the storage resources, if this is the folder `amplify` or its `backend`."""
    backend = directory if directory.resolve().name == "backend" else directory / "backend"
    if not (backend / "backend-config.json").is_file():
        return []
    found: list[Path] = []
    for resource in sorted(backend.glob("storage/*")):
        built, old = (sorted(each.glob(f"*{_TEMPLATE}.json")) for each in (resource / "build", resource))
        found += built or old or resource.glob("cli-inputs.json")  # its reader says how to build it
    return found


def parameters_of(reading: Reading, template: Path) -> Request:
    """Return the values beside a template. Amplify replaces the objects among them when it deploys."""
    if template.stem.endswith(_TEMPLATE) and (path := template.with_name("parameters.json")).is_file():
        with reading.optional("this file", *Setting):
            source, tree = reading.include(path)
            return {name: each for name, each in members(tree, source).items() if not isinstance(each, dict)}
    return {}
