"""Runs `programs.py` with the last release's client and with today's, and compares their results and stored items."""

import io
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from archives import extract_all
from last_release.plugin import ROOT

PROGRAMS = Path(__file__).resolve().with_name("programs.py")


def outcomes(url, source):
    """Return the outcome of each program with the client under a folder."""
    path = os.pathsep.join(str(each.parent) for each in source.glob("*/trinamo"))
    environment = {**os.environ, "PYTHONPATH": path, "AWS_EC2_METADATA_DISABLED": "true"}
    run = subprocess.run(
        [sys.executable, "-P", PROGRAMS, url], env=environment, capture_output=True, timeout=120
    )
    if run.returncode:
        sys.exit(run.stderr.decode())
    printed = json.loads(run.stdout)
    assert Path(printed["client"]).is_relative_to(source), printed["client"]
    return printed["outcomes"]


def differences(old, new, intended):
    """Yield a message for each difference that is not listed, and for each entry that no longer holds."""
    for name in intended.keys() - old.keys():
        yield f"release.toml lists the program {name}, which does not exist"
    for name in old:
        if name not in intended:
            if old[name] != new[name]:
                yield f"The program {name} gave:\n{old[name]}\nToday it gives:\n{new[name]}"
        elif intended[name]["gives"] not in new[name] or intended[name]["gives"] in old[name]:
            yield f"The program {name} does not differ as release.toml says. Today it gives:\n{new[name]}"


def compare(release):
    """Return the messages of all unintended differences."""
    from trinamo.testing import cluster_in_thread

    archive = subprocess.check_output(["git", "archive", release["commit"], "--", "*/trinamo/*.py"], cwd=ROOT)
    with tempfile.TemporaryDirectory() as source, cluster_in_thread(nodes=1) as cluster:
        with tarfile.open(fileobj=io.BytesIO(archive)) as files:
            extract_all(files, source)
        old, new = outcomes(cluster.url, Path(source)), outcomes(cluster.url, ROOT)
    print(
        f"{len(old)} programs ran with both clients, and {sum(old[each] != new[each] for each in old)} differ."
    )
    return list(differences(old, new, release["programs"]))
