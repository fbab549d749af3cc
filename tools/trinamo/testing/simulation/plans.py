"""A plan says how one run differs from the undisturbed run. Its text is the token that replays the run. Pure.

A fault belongs to the nth request of a caller, so removing one fault leaves the others where they are.

    B2:hold1,A1:lost_answer,C:late1000,seed7

In a token with the part `aws`, the requests to all services are steps and have numbers. Otherwise only those to DynamoDB do.
With the part `lazy`, a declared table is created at its first use. That can change the order of simultaneous requests.

In the example, B's second request is held until another caller has made one write, and A's first request loses its
response. C starts 1,000 ms late, and the seed is 7. The number after a fault's name is its *size*. A token may end with
`@`, a checksum of the code and the release, as in `@4b510e-0.19.0`. Another release may make another run from the same plan.
"""

import re
from enum import StrEnum, auto
from typing import Final, NamedTuple

from trinamo.base.release import RELEASE, UNNAMED


class FaultKind(StrEnum):
    """What happens to a request. The comments say what the size of such a fault means."""

    HOLD = auto()  # the writes of other callers that it waits for; with 0, it waits as long as it may
    DELAY = auto()  # milliseconds
    LOST_ANSWER = auto()  # with SERVER_ERROR, the response is that error; otherwise the connection closes
    DELAYED_RETRY = auto()  # the response is lost, and the next request is held as by HOLD
    THROTTLE = auto()  # the attempts in a row that are throttled
    STALE_READS = auto()  # the recent writes that it misses; with 0, it misses all of them
    KILL = auto()  # 0 kills the caller before it sends the request, and 1 just afterward
    CRASH = auto()
    PARTITION = auto()
    LATE_RESPONSE = auto()  # as for HOLD
    TIMEOUT = auto()  # the writes that it waits for after its sender has timed out; with 0, as for HOLD
    DROP_REPLY = auto()
    FAIL_BEFORE = auto()  # the attempts in a row that fail
    TRANSACTION_CONFLICT = auto()  # 0 rejects this request, and 1 the request that it meets
    SHORT_PAGES = auto()  # the items of the page
    LATE_TTL = auto()
    PAUSE = auto()  # as for HOLD


NODE_KINDS: Final = (FaultKind.CRASH, FaultKind.PARTITION)
UNDISTURBED: Final = "undisturbed"
SERVER_ERROR: Final = 500
_ALL_SERVICES: Final = "aws"
_LAZY: Final = "lazy"
_PAUSE_AFTER: Final = "pause_after"

_FAULT: Final = re.compile(r"([A-Z]{1,4})([1-9][0-9]{0,8}):([a-z_]+)([0-9]{0,8})")
_START: Final = re.compile(r"([A-Z]{1,4}):late([0-9]{1,8})")
_SEED: Final = re.compile(r"seed([0-9]{1,9})")


class InjectedFault(NamedTuple):
    caller: str
    number: int
    """The caller's requests count from 1. A retry is another request."""
    kind: FaultKind
    size: int = 0
    is_after: bool = False
    """Whether a pause begins after the request has taken effect. A token calls that `pause_after`."""

    def __str__(self) -> str:
        place = f"{self.caller}{self.number}:" if self.caller else ""
        return f"{place}{_PAUSE_AFTER if self.is_after else self.kind}{self.size or ''}"


LATE_TTL: Final = InjectedFault("", 0, FaultKind.LATE_TTL)
"""The fault of a whole run, which belongs to no request."""


class LateStart(NamedTuple):
    caller: str
    ms: int

    def __str__(self) -> str:
        return f"{self.caller}:late{self.ms}"


class RunPlan(NamedTuple):
    """`seed` decides the order of simultaneous events, and the random numbers of the code under test."""

    faults: tuple[InjectedFault, ...] = ()
    starts: tuple[LateStart, ...] = ()
    seed: int = 0

    def __str__(self) -> str:
        parts = [*map(str, self.faults), *map(str, self.starts), *[f"seed{self.seed}"] * bool(self.seed)]
        return ",".join(parts) or UNDISTURBED


class Replay(NamedTuple):
    """`checksum` is that of the code which failed, or empty. A replay that passes with the same code is nondeterministic.

    `has_all_services` and `is_lazy` stand for the parts `aws` and `lazy` of the token.
    """

    plan: RunPlan
    checksum: str = ""
    has_all_services: bool = False
    is_lazy: bool = False

    def __str__(self) -> str:
        text = f"{self.plan},{_ALL_SERVICES}" if self.has_all_services else str(self.plan)
        text += f",{_LAZY}" * self.is_lazy
        return f"{text}@{self.checksum}-{RELEASE}" if self.checksum else text


def read_replay(token: str) -> Replay:
    """Raises `ValueError`."""
    text, _, origin = token.strip().partition("@")
    checksum, _, release = origin.partition("-")
    if origin and release != RELEASE:
        raise ValueError(
            f"the token is from Trinamo {release or UNNAMED}, and this is {RELEASE}:"
            " run the test without the token to get a new one"
        )
    faults, starts, seed = [], [], 0
    parts = text.split(",")
    for part in (each for each in parts if each not in (UNDISTURBED, _LAZY, _ALL_SERVICES)):
        if (found := _FAULT.fullmatch(part)) and found[3] in list(FaultKind):
            faults.append(InjectedFault(found[1], int(found[2]), FaultKind(found[3]), int(found[4] or 0)))
        elif found and found[3] == _PAUSE_AFTER:
            faults.append(InjectedFault(found[1], int(found[2]), FaultKind.PAUSE, int(found[4] or 0), True))
        elif part == str(LATE_TTL):
            faults.append(LATE_TTL)
        elif found := _START.fullmatch(part):
            starts.append(LateStart(found[1], int(found[2])))
        elif found := _SEED.fullmatch(part):
            seed = int(found[1])
        else:
            raise ValueError(f"{part!r} is not a fault such as B2:hold1; copy the token from a failed test")
    return Replay(
        RunPlan(tuple(faults), tuple(starts), seed), checksum, _ALL_SERVICES in parts, _LAZY in parts
    )


def caller_name(index: int) -> str:
    """Return A to Z, then AA, AB and so on."""
    higher, letter = divmod(index, 26)
    return (caller_name(higher - 1) if higher else "") + chr(ord("A") + letter)
