"""Bugs by which a sandbox gets something of another one, or of an earlier test."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.node.node import Node
from trinamo.partition.evaluation.rewind import ForgetChanges
from trinamo.server.checkpoints.reverts import undoing_writes
from trinamo.server.checkpoints.rewinds import Rewinds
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
        "a rewind leaves the records that an index has yet to read in the stream",
        ForgetChanges.apply,
        old="reason=UNDONE",
        new="reason=0",
        scenario=whole_cluster("rewinds", chaos_s=3.0),
        reason="the records of rewound are",
    ),
    Bug(
        "a rewind removes the records that an index has yet to read",
        ForgetChanges.apply,
        old="index <= read_by_all",
        new="True",
        scenario=whole_cluster("rewinds", chaos_s=3.0),
        reason="the index entries of rewound are",
    ),
    Bug(
        "a rewind leaves the versions of a test in the history",
        ForgetChanges.apply,
        old="update.forget_versions(self.keys, self.after)",
        new="pass",
        scenario=whole_cluster("rewinds", chaos_s=3.0),
        reason="the items of rewound at the test's time",
    ),
    Bug(
        "a later checkpoint keeps its mark after a rewind has removed its records",
        Rewinds.rewind,
        old="self._drop_later_marks(table, start)",
        new="pass",
        scenario=Directed(
            "server.test_rewinds",
            "test_a_later_checkpoint_has_its_records_after_a_return_to_an_earlier_one",
            {"is_other_run": False},
        ),
        reason='None, "later"',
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
