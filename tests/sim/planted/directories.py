"""Bugs by which a data directory is damaged."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.selfcheck.simulator.faults.cluster import FOREIGN_STORE
from trinamo.server.nodes.identity import names_differ
from trinamo.world.shared_disk import SharedDisk

BUGS = (
    Bug(
        "the names of clusters are not compared",
        names_differ,
        old="one != other",
        new="False",
        scenario=whole_cluster("register", faults=(FOREIGN_STORE,)),
        reason="accepts a foreign store",
    ),
    Bug(
        "admission ignores what is owed to the disk",
        SharedDisk.count_room,
        old="owed += debt()",
        new="pass",
        scenario=Directed("sim.test_small_disk", "test_what_is_accepted_during_a_burst_fits_on_the_disk"),
        reason="assert [1-9][0-9]* == 0",
    ),
)
