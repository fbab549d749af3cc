"""The errors of changes to the replicas of a global table. Terraform looks for some of these words."""

from trinamo.model.regions.regions import REGIONS
from trinamo.model.requests.errors import ApiError, validation


def no_replica_action() -> ApiError:
    return validation("There are no actions specified in the Replica Update Action of the request.")


def one_at_a_time() -> ApiError:
    return validation(
        "Update table operation with more than one create or delete replica actions not allowed"
    )


def local_region() -> ApiError:
    return validation(
        "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, DeleteTable, or UpdateTable as"
        " required."
    )


def unsupported_region(region: str) -> ApiError:
    return validation(
        f"Region {region} is not supported. The latest version of global tables are only supported in the following"
        f" regions: [{', '.join(REGIONS)}]"
    )


def replica_exists(name: str) -> ApiError:
    return validation(  # "a the", and the quotes: observed
        f"Failed to create a the new replica of table with name: \u2018{name}\u2019 because one or more replicas already"
        " existed as tables."
    )


def not_a_replica(region: str, *, is_global: bool = True) -> ApiError:
    newer = "Replica specified in the Replica Update or Replica Delete action of the request was not found."
    return ApiError(
        "ValidationException",
        "Update global table operation failed because one or more replicas were not part of the global table. Please"
        f" retry the request without these replicas: [{region}].",
        newer={} if is_global else {"UpdateTable": newer},
    )


def not_auto_scaled(index: str | None) -> ApiError:
    return validation(
        f"{'Table' if index is None else 'GSI'} write capacity should either be Pay-Per-Request or AutoScaled."
    )


def replica_is_being_added(name: str, region: str) -> ApiError:
    return validation(
        "Create/Update/Delete of replica is not allowed while the replica is being added to table with name:"
        f" {name} in region {region}"
    )


def replica_in_use(name: str) -> ApiError:
    text = f"Attempt to change a resource which is still in use: Table: {name} is being used."
    newer = {"UpdateTable": "The resource which you are attempting to change is in use."}
    return ApiError("ResourceInUseException", text, newer=newer)


def recent_source(verb: str = "deleted") -> ApiError:
    return validation(
        f"Replica cannot be {verb} because it has acted as a source region for new replica(s) being added to the table"
        " in the last 24 hours."
    )


def stream_is_needed() -> ApiError:
    return validation("Disabling Stream is not allowed for a Global Table replica")


def not_disassociated(reason: str) -> ApiError:
    """The service's texts are not known."""
    return validation(f"Replica cannot be disassociated: {reason}")
