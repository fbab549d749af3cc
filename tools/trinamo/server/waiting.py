"""The errors of another engine that end by themselves."""

from trinamo.model.requests.errors import ApiError, is_safe_to_retry


def is_worth_waiting(error: ApiError) -> bool:
    """Whether a request certainly had no effect, and may succeed in a few seconds.

    DynamoDB refuses backups just after a table has become ACTIVE, and some changes just after its tags have changed.
    """
    if (
        error.status >= 500
    ):  # a 503 may come from a proxy that does not know whether the request was performed
        return False
    return (
        is_safe_to_retry(error)
        or error.code == "ContinuousBackupsUnavailableException"
        or "Table tags are being updated" in (error.message or "")
    )
