"""Finds the Region of a server's project, and the aliases by which clients without a Region reach its tables.

The Region is the first of: `--region`, AWS_REGION, AWS_DEFAULT_REGION, that of the data directory, that of the profile, and
us-east-1. A directory also keeps its Region against us-east-1, whose clients reach its tables anyway.
"""

import os
from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

import attrs

from trinamo.access.aliases import Alias
from trinamo.gateway.caller import DEFAULT_REGION, REGION_NAME
from trinamo.server.config import Config

if TYPE_CHECKING:
    from trinamo.server.init.project_file import ProjectFile
    from trinamo.server.init.tables import InitialTable

_VARIABLES: Final = ("AWS_REGION", "AWS_DEFAULT_REGION")


class FoundRegion(NamedTuple):
    """The Region of the tables for which no template names one. `source` is None if nothing names it."""

    name: str = DEFAULT_REGION
    source: str | None = None
    is_in_environment: bool = False


def find_region(flag: str | None, project: "ProjectFile | None", *, reads_profile: bool) -> FoundRegion:
    """Return the Region. The flag replaces both variables, also for child processes. Raises `ValueError`."""
    if flag is not None:
        if not REGION_NAME.fullmatch(flag):
            raise ValueError(f"--region: {flag!r} is not a valid Region name, such as eu-west-1")
        os.environ.update(dict.fromkeys(_VARIABLES, flag))
    variable = next((name for name in _VARIABLES if REGION_NAME.fullmatch(os.environ.get(name, ""))), None)
    kept = None if project is None else project.kept_region()
    # A command of `trinamo run` gets the Region, so it must stay with the separate tables that it has used in us-east-1.
    if project is not None and not (reads_profile or project.aliases):
        kept = None
    if variable is not None and (os.environ[variable] != DEFAULT_REGION or kept in (None, DEFAULT_REGION)):
        return FoundRegion(os.environ[variable], "--region" if flag else variable, is_in_environment=True)
    if kept is not None:
        return FoundRegion(kept, "the data directory")
    return _region_of_profile() if reads_profile else FoundRegion()


def _region_of_profile() -> FoundRegion:
    from trinamo.client.aws.profiles import profile_for_settings

    profile = profile_for_settings()
    region = profile.settings.get("region", "")
    return (
        FoundRegion(region, f"the profile {profile.name}") if REGION_NAME.fullmatch(region) else FoundRegion()
    )


def with_project_regions(
    config: Config, tables: Sequence["InitialTable"], project: "ProjectFile | None", found: FoundRegion
) -> Config:
    """Return the configuration with its Regions and aliases. It has none if all tables are in the default Region."""
    if config.shared:
        return config
    regions = _regions(tables, project.regions if project else (), found)
    return attrs.evolve(
        config,
        project_regions=regions if set(regions) - {config.region} else (),
        found_region=found.name,
        aliases=_aliases(tables, project),
    )


def region_line(config: Config, found: FoundRegion) -> str:
    """Return the line that names the home Region, and where it came from."""
    if config.home_region != found.name:
        return f"the Region is {config.home_region}, from the project's tables"
    if found.source is None:
        return f"the Region is {found.name}, because --region, AWS_REGION and the profile name none"
    return f"the Region is {found.name}, from {found.source}"


def _regions(
    tables: Sequence["InitialTable"], recorded: Sequence[str], found: FoundRegion
) -> tuple[str, ...]:
    """Return the Regions of the templates, the one `found`, and those `recorded` in the data directory, in this order."""
    own = [found.name] if found.is_in_environment or found.name != DEFAULT_REGION else []
    counts = Counter(table.region or DEFAULT_REGION for table in tables if not table.is_copy)
    declared = sorted(counts, key=lambda region: (region not in own, -counts[region]))
    if declared == [DEFAULT_REGION] and not own:  # nothing names a Region, as in a new terminal
        return tuple(dict.fromkeys([*recorded, *declared]))
    return tuple(dict.fromkeys([*(declared or own), *recorded]))


def _aliases(tables: Sequence["InitialTable"], project: "ProjectFile | None") -> tuple[Alias, ...]:
    """A recorded alias stays with its table, so that its clients keep their items if the Region changes."""
    aliases = {table.name: table.alias for table in tables if table.alias is not None}
    if project is not None:
        stored = {(address.region, address.name) for address in project.tables}
        declared = {table.name for table in tables if table.is_in_default_region and not table.is_copy}
        for each in project.aliases:
            is_replaced = each.name in aliases and (each.region, each.table) not in stored
            if each.name not in declared and not is_replaced:
                aliases[each.name] = each
    return tuple(aliases.values())
