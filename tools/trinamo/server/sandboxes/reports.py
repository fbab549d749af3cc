"""The report of a sandbox, from the parts that each process has."""

from collections import Counter
from collections.abc import Sequence

from trinamo.base import Tree
from trinamo.server.control.usage import ClusterUsage


async def report_of(id_: str, parts: Sequence[Tree], usage: ClusterUsage) -> Tree:
    """Return the `requests`, `usage`, `findings` and `faults` of a sandbox, from the `parts` of all processes.

    The member `large` counts the requests that were too large for the adviser.
    """
    # The writes to a global table also use capacity in the other Regions, once they have arrived there.
    await usage.wait_for_replication(id_)
    used = await usage.snapshot(("counts", "minutes", "keys"), account=id_)
    observations = [part["observations"] for part in parts if part["observations"]]
    large = sum(each["large"] for each in observations)
    names = "function_output", "function_failures"
    of_functions = {name: [line for part in parts for line in part[name]] for name in names}
    return {
        "requests": sum(part["requests"] for part in parts),
        "usage": usage.report(used, account=id_),
        "findings": _findings(observations, usage),
        "faults": _faults([fault for part in parts for fault in part["faults"]]),
        **({"large": large} if large else {}),
        **{name: lines for name, lines in of_functions.items() if lines},
    }


def _findings(observations: list[Tree], usage: ClusterUsage) -> list[Tree]:
    if not observations:
        return []
    from trinamo.bugs.advice.adviser import conclude

    findings: list[Tree] = conclude(observations, usage.prices)["findings"]
    return findings


def _faults(faults: list[Tree]) -> list[Tree]:
    """Return each fault once, with the sums of its counts. Each process has every fault, but counts only its own requests."""
    counts: Counter[tuple[str, str]] = Counter()
    for fault in faults:
        counts.update({(fault["id"], name): fault[name] for name in ("matched", "fired")})
    return [
        fault | {name: counts[key, name] for name in ("matched", "fired")}
        for key, fault in {each["id"]: each for each in faults}.items()
    ]
