"""The smallest policy that allows some actions on some resources."""

from collections.abc import Iterable
from typing import Any

from trinamo.permissions.policies import VERSION


def least_policy(used: Iterable[tuple[str, str]]) -> dict[str, Any]:
    """Return the policy for pairs of an action and a resource. Resources with the same actions share a statement."""
    actions: dict[str, list[str]] = {}
    for action, resource in sorted(set(used), key=lambda pair: pair[::-1]):
        actions.setdefault(resource, []).append(action)
    resources: dict[tuple[str, ...], list[str]] = {}
    for resource, its_actions in actions.items():
        resources.setdefault(tuple(its_actions), []).append(resource)
    statements = [
        {"Effect": "Allow", "Action": list(each), "Resource": arns} for each, arns in resources.items()
    ]
    return {"Version": VERSION, "Statement": statements}
