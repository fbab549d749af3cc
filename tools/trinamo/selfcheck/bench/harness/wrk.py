"""Applies a load with `wrk`, a load generator in C.

It needs less CPU time for a request than the generator in Python, so it leaves more to a server on the same machine. It does
not look into answers and only counts those with an error status. Its 99th percentile is corrected for coordinated omission.
"""

import json
import math
import shutil
import subprocess
import tempfile
from pathlib import Path

from trinamo.selfcheck.bench.harness import payload
from trinamo.selfcheck.bench.harness.generator import Answerless, Load, Sample

SCRIPT = Path(__file__).with_suffix(".lua")
# The time that it may take in addition to the measurement, to read the requests and to connect.
START_SECONDS_MAX = 30.0


def is_installed() -> bool:
    return shutil.which("wrk") is not None


def generate(load: Load) -> Sample:
    """Apply a load for a whole number of seconds and measure it. Raises `Answerless`."""
    assert load.seconds is not None
    seconds = math.ceil(load.seconds)
    with tempfile.NamedTemporaryFile() as file:
        file.write(b"\0".join(payload.requests(load.operation, load.address, load.items, load.orders)))
        file.flush()
        command = ["wrk", "--threads=1", f"--connections={load.connections}", f"--duration={seconds}s"]
        command.append("--timeout=10s")  # by default, a response after 2 s would count as a lost connection
        script = [
            f"--script={SCRIPT}",
            f"http://{load.address}",
            file.name,
            payload.TOKEN,
            payload.token_prefix(),
        ]
        ended = subprocess.run(
            [*command, *script],
            capture_output=True,
            encoding="utf-8",
            timeout=seconds + START_SECONDS_MAX,
            check=False,
        )
    if ended.returncode or not ended.stderr:
        raise Answerless((ended.stderr or ended.stdout).strip())
    found = json.loads(ended.stderr.splitlines()[-1])
    refused, lost = found.pop("refused"), found.pop("lost")
    return Sample(
        requests=found.pop("requests") - refused,
        errors=refused + lost,
        first_error=f"{refused} responses with an error status, {lost} lost connections"
        if refused + lost
        else "",
        **found,
    )
