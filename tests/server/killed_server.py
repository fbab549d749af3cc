"""`trinamo dev`, which sends itself SIGKILL at the n-th step of a snapshot or a restore.

    python killed_server.py N ARGUMENT ...

A step is a call that changes a snapshot's file, or a change of the catalog that a restore has committed.
"""

import itertools
import os
import signal
import sys
import threading

from trinamo.cli.main import run
from trinamo.cluster.catalog import Catalog
from trinamo.server.control.snapshots import Snapshots
from trinamo.world.folder import DirectoryFolder

CHANGING = {"mkdir", "BufferedWriter.write", "BufferedWriter.flush", "fsync", "rename", "unlink"}


def main(moment, arguments):
    steps, restoring = itertools.count(), threading.Event()
    create, restore, change = DirectoryFolder.create, Snapshots.restore, Catalog.change

    def step():
        if next(steps) == moment:
            os.kill(os.getpid(), signal.SIGKILL)

    def on_call(_frame, event, function):
        if event == "c_call" and function.__qualname__ in CHANGING:
            step()

    def watched_create(*given):
        sys.setprofile(on_call)
        try:
            create(*given)
        finally:
            sys.setprofile(None)

    async def watched_restore(*given):
        restoring.set()
        await restore(*given)
        restoring.clear()

    async def watched_change(*given, **more):
        committed = await change(*given, **more)
        if committed is not None and restoring.is_set():
            step()
        return committed

    DirectoryFolder.create, Snapshots.restore, Catalog.change = (
        watched_create,
        watched_restore,
        watched_change,
    )
    sys.exit(run(arguments))


if __name__ == "__main__":
    main(int(sys.argv[1]), sys.argv[sys.argv.index("dev") :])
