"""Chooses the Regions of a server's project. The first is its home Region."""

import os
from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING

import attrs

from trinamo.gateway.http.keyring import caller_of
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.config import Config

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable


def with_project_regions(config: Config, tables: Sequence["InitialTable"], recorded: Sequence[str]) -> Config:
    """Return the configuration with its `project_regions`. It has none if all tables are in the default Region."""
    regions = () if config.shared else _regions(tables, recorded)
    return attrs.evolve(config, project_regions=regions) if set(regions) - {config.region} else config


def _regions(tables: Sequence["InitialTable"], recorded: Sequence[str]) -> tuple[str, ...]:
    """Return the Regions of the templates, of the environment, and those `recorded` in the data directory, in this order."""
    variables = (os.environ.get(name) for name in ("AWS_REGION", "AWS_DEFAULT_REGION"))
    own = [each for each in variables if each and caller_of("", each)][:1]
    counts = Counter(table.region or DEFAULT_REGION for table in tables if not table.is_copy)
    declared = sorted(counts, key=lambda region: (region not in own, -counts[region]))
    if declared == [DEFAULT_REGION] and not own:  # nothing names a Region, as in a new terminal
        return tuple(dict.fromkeys([*recorded, *declared]))
    return tuple(dict.fromkeys([*(declared or own), *recorded]))
