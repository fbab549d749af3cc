"""Bugs by which a sandbox gets something of another one, or of an earlier test."""

from sim.planted.bug import Bug
from sim.planted.scenarios import whole_cluster
from trinamo.node.node import Node
from trinamo.server.checkpoints.reverts import undoing_writes
from trinamo.server.sandboxes.running_triggers import RunningTriggers
from trinamo.server.service.runs import Runs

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
        undoing_writes,
        old="writes.append(Delete(key))",
        new="pass",
        scenario=whole_cluster("sandboxes"),
        reason=r"the sandbox \d+ has \[",
    ),
    Bug(
        "a test run returns to the first checkpoint instead of its own",
        Runs.return_to,
        old="run.state(number)",
        new="run.state(0)",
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
