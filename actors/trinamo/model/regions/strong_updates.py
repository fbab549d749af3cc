"""The checks and errors of global tables with strong consistency (docs/design/strong.md)."""

from collections.abc import Collection
from typing import Final, NamedTuple

from trinamo.model.regions.regions import STRONG_REGIONS
from trinamo.model.regions.replica_errors import no_replica_action, not_a_replica
from trinamo.model.regions.replica_updates import replica_actions
from trinamo.model.requests.errors import ApiError, limit_exceeded, validation
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.specs import TableSpec

CONSISTENCY: Final = "MultiRegionConsistency"
WITNESSES: Final = "GlobalTableWitnessUpdates"
VOTERS: Final = 3
STRONG_TABLES_MAX: Final = 400  # DynamoDB: of one account
_STRONG: Final = "global tables with MultiRegionConsistency set to STRONG"


class MemberUpdates(NamedTuple):
    """The `Create` or `Delete` actions of one request, and the Region of the witness that it creates or deletes."""

    kind: str
    actions: list[Request]
    witness: str | None

    @property
    def regions(self) -> list[str]:
        """The Regions of the replicas."""
        return [action["RegionName"] for action in self.actions]


def member_updates(request: Request, own_region: str) -> MemberUpdates:
    """Return the changes of a request that makes or ends a strong table, checked without the table. Raises `ApiError`."""
    is_strong = request.get(CONSISTENCY) == "STRONG"
    witness: Request = request.get(WITNESSES, [{}])[0]
    if WITNESSES in request and not witness:
        raise no_replica_action()
    if "Create" in witness and not is_strong:
        raise validation(f"{CONSISTENCY} must be set as STRONG when {WITNESSES} parameter is present.")
    kind, actions = replica_actions(request, own_region, several=True)
    if set(witness) - {kind}:
        raise validation("Update table operation with more than one type of replica actions not allowed.")
    updates = MemberUpdates(kind, actions, witness[kind]["RegionName"] if witness else None)
    if updates.witness in updates.regions:
        raise validation("Cannot target multiple regions with the same action")
    if kind == "Create":
        _check_voters(own_region, updates)
    return updates


def _check_voters(own_region: str, updates: MemberUpdates) -> None:
    if updates.witness == own_region:
        raise validation(
            "Cannot add a witness in the same region as an existing replica when creating a global table with"
            f" {CONSISTENCY} set to STRONG."
        )
    voters = [own_region, *updates.regions, *([] if updates.witness is None else [updates.witness])]
    if len(voters) != VOTERS:
        raise unsupported_count()
    if unsupported := [region for region in voters if region not in STRONG_REGIONS]:
        raise validation(f"Unsupported Region(s) specified for {_STRONG}: [{', '.join(unsupported)}].")


def check_strong_spec(spec: TableSpec) -> None:
    """Check that a strong table can have these settings. Raises `ApiError`."""
    if spec.local_indexes:
        raise validation(f"Local secondary indexes are not supported for {_STRONG}.")
    if spec.time_to_live is not None:
        raise validation(f"Time To Live is not supported for {_STRONG}.")


def check_ending(updates: MemberUpdates, others: Collection[str], witness: str | None) -> None:
    """Check that a request deletes all `others`, which are the Regions of replicas, and the witness. Raises `ApiError`."""
    for region in updates.regions:
        if region not in others:
            raise not_a_replica(region)
    if updates.witness not in (None, witness):
        raise validation(
            "Update global table operation failed because one or more witnesses were not part of the global table."
            f" Please retry the request without these witnesses: [{updates.witness}]."
        )
    if updates.witness != witness:
        raise validation("Update table delete operation does not include all witnesses.")
    if len(updates.regions) < len(others):
        raise only_one_deleted()


def unsupported_count() -> ApiError:
    return validation(f"Unsupported replica count for {_STRONG}.")


def only_one_deleted() -> ApiError:
    return validation(f"Deletion of only one table replica is not supported for {_STRONG}.")


def no_further_replica() -> ApiError:
    return validation("Cannot add replicas to a global table with strong MultiRegionConsistency")


def consistency_is_fixed() -> ApiError:
    return validation(f"{CONSISTENCY} parameter is unsupported on existing global table")


# The service's texts of the following errors are not known.


def not_empty(name: str) -> ApiError:
    return validation(f"Table {name} has items. Only empty tables can become {_STRONG}.")


def no_transactions() -> ApiError:
    return validation(f"Transactions are not supported for {_STRONG}.")


def too_many_strong_tables() -> ApiError:
    return limit_exceeded(f"An account can have at most {STRONG_TABLES_MAX} {_STRONG}.")


def no_quorum(name: str, region: str) -> ApiError:
    """The request certainly had no effect."""
    text = f"Table {name} has strong consistency, and {region} reaches neither of its other two Regions."
    return ApiError("ServiceUnavailable", text, status=503)
