"""Bugs that are planted on purpose, to show that the simulator and the directed tests can fail.

`bug.py` defines a bug, and `scenarios.py` the runs that find one. The other modules list the bugs by mechanism.
"""

from sim.planted import (
    backups,
    directories,
    feeds,
    regions,
    replication,
    routing,
    sandboxes,
    spares,
    splits,
    tables,
    transactions,
)

PLANTED = {
    bug.name: bug
    for module in (
        replication,
        transactions,
        splits,
        feeds,
        tables,
        backups,
        regions,
        spares,
        sandboxes,
        routing,
        directories,
    )
    for bug in module.BUGS
}
