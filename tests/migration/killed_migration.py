"""A process that migrates a directory and sends itself SIGKILL before the n-th call that changes the disk.

    python killed_migration.py DIRECTORY N [ENGINE]

With an ENGINE, it converts the directory instead.
With an N that is never reached it prints the names of these calls. They are the same in every run.
"""

import os
import signal
import sys
from pathlib import Path
from types import FrameType
from typing import Any

from trinamo.migration import convert, migrate, stores

CHANGING = {
    "mkdir",
    "rename",
    "unlink",
    "rmdir",
    "fsync",
    "Rdict.write",
    "Rdict.flush",
    "Rdict.flush_wal",
    "Rdict.close",
}


def main(path: Path, moment: int, engine: Any = None) -> None:
    calls: list[str] = []

    def count(_frame: FrameType, event: str, function: Any) -> None:
        if event == "c_call" and function.__qualname__ in CHANGING:
            if len(calls) == moment:
                os.kill(os.getpid(), signal.SIGKILL)
            calls.append(function.__qualname__)

    setattr(stores, "BATCH_SIZE", 16 << 10)  # noqa: B010  # it is Final. A small directory gets several batches
    sys.setprofile(count)
    if engine is None:
        migrate(path, lambda _line: None)
    else:
        convert(path, engine, lambda _line: None)
    sys.setprofile(None)
    print(*calls)


if __name__ == "__main__":
    main(Path(sys.argv[1]), int(sys.argv[2]), *sys.argv[3:])
