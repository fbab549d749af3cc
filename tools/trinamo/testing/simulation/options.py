"""The checked arguments of `simulate`."""

import difflib
import math
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from trinamo.faults.verbs import ALIASES
from trinamo.testing.shared.options import Options
from trinamo.testing.simulation.plans import NODE_KINDS, FaultKind
from trinamo.testing.simulation.verdicts.expected import ExpectedErrors, read_expected

HOLD_S: Final = 40.0  # longer than most leases, and shorter than the 60 seconds after which SDKs give up
HOLD_MAX_S: Final = 900.0  # DynamoDB rejects a request whose signature is older
LATE_MAX_S: Final = 300.0  # well within the ten minutes for which a transaction's token is valid
_PARTS: Final = {
    "index_lag": FaultKind.STALE_READS,
    "empty_pages": FaultKind.SHORT_PAGES,
    "unprocessed": FaultKind.THROTTLE,
    "unprocessed_items": FaultKind.THROTTLE,
    "unprocessed_keys": FaultKind.THROTTLE,
}
"""Names that `trinamo.faults` or chaos has and `simulate` lacks, each with the fault that includes it here."""


class SimulationOptions(NamedTuple):
    """Most fields are the arguments of the same name, which the docstring of `simulate` explains.

    `declared` has `tables` and `parameters`, `kinds` has `faults` and `pauses`, and `expected` has `expects`. `has_default_faults`
    says that the test has not set `faults`.
    """

    declared: Options
    kinds: tuple[FaultKind, ...]
    runs: int | None
    nodes: int
    hold_s: float
    late_max_s: float
    """The longest delay of a request that times out. It exceeds `hold_s` only if the user has not set that."""
    fixtures: bool | None
    seconds: float | None
    has_default_faults: bool
    expected: ExpectedErrors
    transaction_conflicts: bool


def read_options(
    tables: Any,
    parameters: Any,
    faults: Any,
    runs: Any,
    nodes: Any,
    hold_s: Any,
    fixtures: Any = None,
    seconds: Any = None,
    expects: Any = (),
    transaction_conflicts: Any = False,
    pauses: Any = True,
) -> SimulationOptions:
    """Raises `ValueError` with one line."""
    if not isinstance(tables, Iterable):
        raise ValueError("tables of simulate must be a list: tables=[ORDERS]")
    if not isinstance(parameters, Mapping | None):
        raise ValueError(f"parameters of simulate must be a dict, not {parameters!r}")
    if runs is not None and (type(runs) is not int or runs < 1):
        raise ValueError(f"runs of simulate must be a whole number, 1 or more, not {runs!r}")
    if type(nodes) is not int or nodes not in (1, 3):
        raise ValueError(f"nodes of simulate must be 1 or 3, not {nodes!r}")
    hold_s, late_max_s = (HOLD_S, LATE_MAX_S) if hold_s is None else (hold_s, hold_s)
    if type(hold_s) not in (int, float) or math.isnan(hold_s) or not 0 < hold_s <= HOLD_MAX_S:
        raise ValueError(f"hold_s of simulate must be above 0 and at most {HOLD_MAX_S:g}, not {hold_s!r}")
    if not isinstance(fixtures, bool | None):
        raise ValueError(f"fixtures of simulate must be True or False, not {fixtures!r}")
    if seconds is not None and (type(seconds) not in (int, float) or not seconds > 0):
        raise ValueError(f"seconds of simulate must be a number above 0, not {seconds!r}")
    if not isinstance(transaction_conflicts, bool):
        raise ValueError(
            f"transaction_conflicts of simulate must be True or False, not {transaction_conflicts!r}"
        )
    if not isinstance(pauses, bool):
        raise ValueError(f"pauses of simulate must be True or False, not {pauses!r}")
    declared = Options("simulate", tables, parameters).checked()
    kinds = tuple(each for each in _read_kinds(faults, nodes) if pauses or each is not FaultKind.PAUSE)
    return SimulationOptions(
        declared,
        kinds,
        runs,
        nodes,
        hold_s,
        late_max_s,
        fixtures,
        seconds,
        faults is None,
        read_expected(expects),
        transaction_conflicts,
    )


def _read_kinds(faults: Any, nodes: int) -> tuple[FaultKind, ...]:
    if faults is None:
        kinds = (each for each in FaultKind if each is not FaultKind.DROP_REPLY)  # lost_answer includes it
        return tuple(each for each in kinds if nodes > 1 or each not in NODE_KINDS)
    if isinstance(faults, str | Mapping) or not isinstance(faults, Iterable):
        raise ValueError(f'faults of simulate must be a list such as ["hold", "kill"], not {faults!r}')
    names = [ALIASES.get(str(each), each) for each in faults]
    known = [str(each) for each in FaultKind]
    for name in names:
        if whole := _PARTS.get(str(name)):
            raise ValueError(f"simulate has no fault {name!r}; the fault {whole} includes it")
        if name not in known:
            nearest = difflib.get_close_matches(str(name)[:100], known, n=1, cutoff=0.5)
            hint = f" (did you mean {nearest[0]!r}?)" if nearest else ""
            raise ValueError(f"simulate has no fault {name!r}{hint}; the faults are {', '.join(known)}")
        if name in NODE_KINDS and nodes == 1:
            raise ValueError(f"the fault {name} of simulate needs nodes=3")
    return tuple(each for each in FaultKind if each in names)
