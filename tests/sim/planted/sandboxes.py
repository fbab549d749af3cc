"""Bugs by which a sandbox gets something of another one, or of an earlier test."""

from sim.planted.bug import Bug
from sim.planted.scenarios import whole_cluster
from trinamo.node.node import Node
from trinamo.server.checkpoints.reverts import revert
from trinamo.server.sandboxes.running_triggers import RunningTriggers

BUGS = (
    Bug(
        "a sandbox may use the ARN of another one",
        Node.handle,
        old="database = isolated(database, request, in_sandbox=in_sandbox)",
        new="pass",
        scenario=whole_cluster("sandboxes"),
        reason="has read arn",
    ),
    Bug(
        "a reset of a sandbox keeps the new items of its test",
        revert,
        old="writes.append(Delete(key))",
        new="pass",
        scenario=whole_cluster("sandboxes"),
        reason=r"the sandbox \d+ has \[",
    ),
    Bug(
        "the trigger of a sandbox reads the tables of the server",
        RunningTriggers.start,
        old="account=self._sandbox.id",
        new="account=None",
        scenario=whole_cluster("sandboxes"),
        reason="no table could be created",  # the setup waits for a first event
    ),
)
