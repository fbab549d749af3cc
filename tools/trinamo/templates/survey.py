"""A survey reads templates without their parameters, to learn what holds for every deployment.

1. A value that is not known becomes a stand-in, and never decides a condition.
2. A resource with a condition counts as created, so a role has all the policies that it may have.
3. A branch that a default has decided counts as a choice. A choice has the actions that other values could allow instead.
   A table that was read with a choice is not certain. A role is certain to lack only the actions of none of its choices.
4. A survey is bounded by steps, so its result does not depend on the speed of the machine.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import attrs

from trinamo.bugs.chaos.deployment.reach import ASSUMES_ROLE
from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.unknown_names import STAND_IN
from trinamo.server.init.source import Source

UNREADABLE: Final = (ValueError, LookupError, TypeError, AttributeError, RecursionError, OSError)
"""What a template with a wrong structure can cause."""
WRONG_STRUCTURE: Final = "a value has an unexpected type, or needs a parameter that has no default"
SOURCE: Final = "Source"
"""In a survey, this member of a policy or a statement has its place."""
EVERY_ROLE: Final = "*"
GAP: Final = "Gap"
"""In a survey, this member of a statement says why its permissions are not known."""
ANY_ACTION: Final = frozenset("*")
"""The actions of a choice that may change anything."""


class OutOfSteps(Exception):
    """Ends a survey. No reader catches it."""


@attrs.define(eq=False)
class Survey:
    """`stacks` has the `Template` of each stack that can refer to the others."""

    steps_left: int
    choices: list[frozenset[str]] = attrs.Factory(list)
    """The action patterns of each choice so far."""
    stacks: list[Any] = attrs.Factory(list)

    def spend(self, steps: int) -> None:
        self.steps_left -= steps
        if self.steps_left < 0:
            raise OutOfSteps

    def spend_file(self, text: str) -> None:
        """Count the parsing of a file. A line takes about as long as ten steps of evaluation."""
        self.spend(100 + len(text) // 4)

    def actions_since(self, start: int) -> frozenset[str]:
        return frozenset().union(*self.choices[start:])


def action_patterns(actions: Any) -> frozenset[str]:
    """Return the patterns of a statement's actions. An action that is not known may be any."""
    texts = [STAND_IN.sub("*", str(each)).lower() for each in listed(actions or [])]
    is_known = all(isinstance(each, str) for each in listed(actions or [])) and all(
        ":" in each for each in texts
    )
    return frozenset(texts) if texts and is_known else ANY_ACTION


class Code(NamedTuple):
    """A handler such as `app.main`. `directory` has its code, and `entries` are the sources of a bundle."""

    handler: str = ""
    directory: Path | None = None
    entries: Sequence[str] = ()
    is_asset: bool = False
    """Whether the directory is a copy that CDK has made."""
    archive: Path | None = None


class Holder(NamedTuple):
    """A function, which has `code`, or a role or a policy. `read` returns its `policy`, `boundary` and `principal`."""

    name: str
    source: Source
    read: Callable[[], dict[str, Any]]
    code: Callable[[], Code] | None = None
    variables: Callable[[], Iterable[tuple[str, Callable[[], Any]]]] = tuple
    is_policy: bool = False
    has_unknown_role: bool = False


def cause_of(error: Exception, place: object) -> str:
    """Return why a part cannot be read. Only a `ValueError` has a text that is meant for users."""
    if isinstance(error, ValueError):
        return str(error)
    if isinstance(error, OSError):
        return f"{error.filename or place}: {error.strerror}"
    return f"{place}: {WRONG_STRUCTURE}"


def gap(reason: object) -> dict[str, Any]:
    """Return a policy in place of one that cannot be read."""
    return {"Statement": [{GAP: str(reason)}]}


def assumed_roles(statement: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return a gap if a statement lets the code send its requests with another role."""
    assumes = any(
        str(each).lower().startswith(("sts:assume", "sts:*"))
        for each in listed(statement.get("Action") or [])
    )
    return [{GAP: ASSUMES_ROLE}] if assumes else []


def roles_in(principals: Any) -> set[str]:
    """Return the names of the roles in the `AWS` member of a `Principal`, which may include `EVERY_ROLE`.

    Within one account, a role that a trust policy names needs no `sts:AssumeRole` of its own.
    """
    found = (
        re.search(r":role/(?:.*/)?([^/]+)$|:assumed-role/([^/]+)/", str(each)) for each in listed(principals)
    )
    names = {each[1] or each[2] for each in found if each}
    return names | {EVERY_ROLE} if EVERY_ROLE in listed(principals) else names
