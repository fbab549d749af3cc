"""A survey reads templates without their parameters, to learn what holds for every deployment.

1. A value that is not known becomes a stand-in, and never decides a condition.
2. A resource with a condition counts as created, so a role has all the policies that it may have.
3. A branch that a default has decided counts as a choice. What was read with a choice is not certain.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

import attrs

from trinamo.model.settings.policy_documents import listed
from trinamo.server.init.source import Source

UNREADABLE: Final = (ValueError, LookupError, TypeError, AttributeError, RecursionError, OSError)
"""What a template with a wrong structure can cause."""
SOURCE: Final = "Source"
"""In a survey, this member of a policy or a statement has its place."""
GAP: Final = "Gap"
"""In a survey, this member of a statement says why its permissions are not known."""


class OutOfTime(Exception):
    """Ends a survey. No reader catches it."""


@attrs.define(eq=False)
class Survey:
    """`check_time` raises `OutOfTime`. `stacks` has the `Template` of each stack that can refer to the others."""

    check_time: Callable[[], None]
    choices: int = 0
    stacks: list[Any] = attrs.Factory(list)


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


def gap(reason: object) -> dict[str, Any]:
    """Return a policy in place of one that cannot be read."""
    return {"Statement": [{GAP: str(reason)}]}


def assumed_roles(statement: Mapping[str, Any]) -> list[dict[str, Any]]:
    """Return a gap if a statement lets the code send its requests with another role."""
    assumes = any(
        str(each).lower().startswith(("sts:assume", "sts:*"))
        for each in listed(statement.get("Action") or [])
    )
    return [{GAP: "it can assume another role"}] if assumes else []
