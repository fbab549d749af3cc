"""Runs one fuzzer: `PYTHONPATH=tests python -m fuzzers hcl --seconds 600`.

Each kind of failure is printed once, with its seed. `--first SEED --count 1` repeats it. An input also fails if it needs more
than `CPU_SECONDS_MAX` or `MEMORY_MAX`.
"""

import argparse
import faulthandler
import resource
import signal
import sys
import tempfile
import time
import traceback
from collections import Counter
from pathlib import Path

from fuzzers.registry import FUZZERS, run_seed

CPU_SECONDS_MAX = 10
MEMORY_MAX = 1536 << 20


class TooSlow(BaseException):
    """No reader catches this."""


def interrupt(*_):
    raise TooSlow


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("fuzzer", choices=FUZZERS)
    parser.add_argument("--first", type=int, default=0, help="the first seed")
    parser.add_argument("--count", type=int, default=sys.maxsize, help="the largest number of seeds")
    parser.add_argument("--seconds", type=float, default=600, help="the longest wall time")
    given = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_AS, (MEMORY_MAX, MEMORY_MAX))
    signal.signal(signal.SIGPROF, interrupt)
    outcomes, failures, end = Counter(), Counter(), time.monotonic() + given.seconds
    with tempfile.TemporaryDirectory() as directory:
        for seed in range(given.first, given.first + given.count):
            if time.monotonic() > end:
                break
            signal.setitimer(signal.ITIMER_PROF, CPU_SECONDS_MAX)
            faulthandler.dump_traceback_later(300, exit=True)  # a signal cannot end a loop in C
            try:
                outcomes[run_seed(given.fuzzer, seed, Path(directory))] += 1
            except (Exception, TooSlow) as error:  # noqa: BLE001 - each is reported
                place = traceback.extract_tb(error.__traceback__)[-1]
                kind = f"{type(error).__name__} at {Path(place.filename).name}:{place.lineno}"
                outcomes["failed"] += 1
                failures[kind] += 1
                if failures[kind] == 1:
                    print(f"seed {seed}: {kind}: {str(error)[:1000]!r}", flush=True)
    signal.setitimer(signal.ITIMER_PROF, 0)
    print(f"{given.fuzzer}: {outcomes.total():,} inputs in {time.process_time():.0f} s of CPU time")
    for kind, count in (outcomes + failures).items():
        print(f"{count:>12,} {kind}")
    return bool(failures)


if __name__ == "__main__":
    sys.exit(main())
