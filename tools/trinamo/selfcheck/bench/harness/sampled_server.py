"""Runs `trinamo` and samples its stack, for `benchmarks/stages.py`. This works with the source of any checkout.

The first argument is a directory. Samples are appended to a file in it that is named after the process id, also those of the
processes of `--processes`. Each is a line: the CPU seconds of the main thread since the last sample, and the modules on the
stack from the innermost to the outermost. A garbage collection is a sample with the module `gc`.
"""

import atexit
import dis
import gc
import os
import runpy
import signal
import sys
import time
from types import FrameType
from typing import Final

INTERVAL_SECONDS: Final = 0.002  # of CPU time; Linux rounds it up to its tick
_FILE_VARIABLE: Final = "TRINAMO_BENCH_SAMPLES"


class Sampler:
    """Writes the samples of this process."""

    def __init__(self, path: str) -> None:
        self._file = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND, 0o600)
        self._counted = 0.0  # the CPU time that samples account for
        self._collection_began = 0.0

    def install(self) -> None:
        signal.signal(signal.SIGPROF, self._on_signal)
        signal.siginterrupt(signal.SIGPROF, False)
        gc.callbacks.append(self._on_collection)
        os.register_at_fork(after_in_child=self._start_timer)
        atexit.register(signal.setitimer, signal.ITIMER_PROF, 0)
        self._start_timer()

    def _start_timer(self) -> None:
        self._counted = time.thread_time()
        signal.setitimer(signal.ITIMER_PROF, INTERVAL_SECONDS, INTERVAL_SECONDS)

    def _on_signal(self, _number: int, frame: FrameType | None) -> None:
        if frame is None or frame.f_globals is globals():  # it arrived during a collection or a sample
            return
        # Python handles a signal when it enters the next function, but the caller has used the time.
        if frame.f_code.co_code[frame.f_lasti] == dis.opmap["RESUME"]:
            frame = frame.f_back
        modules: list[str] = []
        while frame is not None:
            if not frame.f_code.co_filename.startswith("<"):  # as the constructors that attrs generates
                modules.append(frame.f_globals.get("__name__", ""))
            frame = frame.f_back
        self._write(time.thread_time() - self._counted, " ".join(modules))

    def _on_collection(self, phase: str, _details: object) -> None:
        if phase == "start":
            self._collection_began = time.thread_time()
        else:
            self._write(time.thread_time() - self._collection_began, "gc")

    def _write(self, seconds: float, modules: str) -> None:
        self._counted += seconds
        os.write(self._file, f"{seconds:.6f} {modules}\n".encode())


if __name__ == "__main__":
    os.environ[_FILE_VARIABLE] = os.path.join(sys.argv.pop(1), str(os.getpid()))
    Sampler(os.environ[_FILE_VARIABLE]).install()
    runpy.run_module("trinamo.cli.main", run_name="__main__")
elif __name__ == "__mp_main__":  # multiprocessing imports this file in the process of each node
    Sampler(os.environ[_FILE_VARIABLE]).install()
