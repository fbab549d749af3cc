"""Reads single settings of an existing table. Each caller has its own answer to a request that fails."""

from collections.abc import Awaitable, Callable, Iterable
from typing import Final

from trinamo.model.backups.backups import PERIOD_DAYS_MAX
from trinamo.model.requests.errors import ApiError
from trinamo.server.init.tables import Request

Ask = Callable[[str, Request], Awaitable[Request]]
"""Performs an operation in one account and Region. Raises `ApiError`."""

ON_STATUSES: Final = ("ENABLED", "ENABLING")


def tags_of(listed: Iterable[Request]) -> dict[str, str]:
    """Return tags by their keys, without those that AWS adds."""
    return {each["Key"]: each["Value"] for each in listed if not each["Key"].startswith("aws:")}


async def read_expiry(ask: Ask, name: str) -> str | None:
    """Return the attribute of a table's TTL, if that is on."""
    ttl = (await ask("DescribeTimeToLive", {"TableName": name})).get("TimeToLiveDescription", {})
    return ttl.get("AttributeName") if ttl.get("TimeToLiveStatus") in ON_STATUSES else None


async def read_recovery_days(ask: Ask, name: str) -> int | None:
    """Return the period of a table's PITR, if that is on."""
    answer = await ask("DescribeContinuousBackups", {"TableName": name})
    recovery = (answer.get("ContinuousBackupsDescription") or {}).get("PointInTimeRecoveryDescription") or {}
    days: int = recovery.get("RecoveryPeriodInDays") or PERIOD_DAYS_MAX
    return days if recovery.get("PointInTimeRecoveryStatus") in ON_STATUSES else None


async def read_tags(ask: Ask, arn: str | None) -> dict[str, str]:
    return tags_of(await read_pages(ask, "ListTagsOfResource", {"ResourceArn": arn}, "Tags"))


async def read_policy(ask: Ask, arn: str | None) -> str | None:
    try:
        return (await ask("GetResourcePolicy", {"ResourceArn": arn})).get("Policy")
    except ApiError as error:
        if error.code != "PolicyNotFoundException":
            raise
        return None


async def read_pages(ask: Ask, operation: str, request: Request, member: str) -> list[Request]:
    entries, token = list[Request](), None
    while True:
        page = await ask(operation, request | ({"NextToken": token} if token else {}))
        entries += page.get(member) or ()
        if page.get("NextToken") in (None, "", token):
            return entries
        token = page["NextToken"]
