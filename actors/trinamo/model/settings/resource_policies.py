"""Resource-based policies of tables and streams: how they change. `trinamo.permissions` evaluates them.

Every change gives a policy a new revision, a time in milliseconds. Revisions of a policy grow.
"""

from typing import Final

import attrs

from trinamo.model.requests.errors import ApiError, changed_too_soon, in_use
from trinamo.model.settings.policy_documents import is_same_document
from trinamo.model.tables.specs import ResourcePolicy, TableSpec

NO_POLICY: Final = "NO_POLICY"
"""The ExpectedRevisionId of a request that expects no policy."""

CHANGE_S: Final = 2  # observed: a change is in progress for so long
CHANGE_INTERVAL_S: Final = 15  # observed: between two changes


def policy_of(spec: TableSpec, stream: str | None = None) -> ResourcePolicy | None:
    """Return the policy of a table, or of its stream with this label."""
    if stream is None:
        return spec.resource_policy
    policy = spec.stream_policy
    return policy if policy is not None and policy.stream == stream else None


def with_policy(
    spec: TableSpec,
    stream: str | None,
    document: str | None,
    arn: str,
    expected: str | None,
    now: float,
    *,
    limited: bool = False,
) -> TableSpec:
    """Return the spec with another policy of the table, or of its stream with this label; None removes the policy.

    The resource has the ARN `arn`. `document` is canonical; an equal one changes nothing. Raises `ApiError` if the current
    revision is not `expected`, and if changes are `limited`, also for one too soon after the table's last.
    """
    current = policy_of(spec, stream)
    _check_revision(spec.name, current, expected, arn)
    if current is None and document is None:
        return spec
    if current and document and is_same_document(current.document, document, arn.split(":")[1]):
        return spec
    if limited and stream is None:
        _check_not_too_soon(spec, now)
        spec = attrs.evolve(spec, changes=attrs.evolve(spec.changes, policy_at=now))
    policy = None
    if document is not None:
        revision = max(round(now * 1000), 0 if current is None else current.revision + 1)
        policy = ResourcePolicy(document, revision, stream)
    if stream is None:
        return attrs.evolve(spec, resource_policy=policy)
    return attrs.evolve(spec, stream_policy=policy)


def is_changing(spec: TableSpec, now: float) -> bool:
    """Whether the last change of a table's policy is still in progress."""
    last = spec.changes.policy_at
    return last is not None and abs(now - last) < CHANGE_S  # `last` may be of a clock that is ahead


def _check_not_too_soon(spec: TableSpec, now: float) -> None:
    last = spec.changes.policy_at
    if is_changing(spec, now):
        raise in_use(f"Table {spec.name} is pending previous resource-based policy update.")
    if last is not None and abs(now - last) < CHANGE_INTERVAL_S:
        raise changed_too_soon("Resource-based policy", spec.name, last, CHANGE_INTERVAL_S)


def policy_not_found(arn: str, reason: str | None = None) -> ApiError:
    """The resource has no policy, or, for this reason, not the expected one."""
    text = "Resource-based policy not found for the provided ResourceArn: "
    return ApiError("PolicyNotFoundException", text + (reason or arn))


def _check_revision(table: str, current: ResourcePolicy | None, expected: str | None, arn: str) -> None:
    if expected is None:
        return
    if expected == NO_POLICY:
        if current is not None:
            raise policy_not_found(
                arn,
                f"Requested policy update expecting none to be present for table {table},"
                f" but a policy exists with revision id {current.revision}.",
            )
    elif current is None:
        error = policy_not_found(arn)
        reason = f"Requested update for policy with revision id {expected}, but table {table} has no associated policy."
        error.newer = {"DeleteResourcePolicy": str(policy_not_found(arn, reason).message)}
        raise error
    elif str(current.revision) != expected:
        raise policy_not_found(
            arn,
            f"Requested update for policy with revision id {expected},"
            f" but the policy associated to target table {table} has revision id {current.revision}.",
        )
