"""The common part of the operations on exports, imports and bulk puts."""

import re
from collections.abc import Callable, Iterable
from typing import Any, Final

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.page_tokens import page_token
from trinamo.model.backups.jobs import NAMES, Job, Kind
from trinamo.model.requests.errors import VALIDATION_PREFIX, ApiError, validation
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, Request
from trinamo.model.tables.specs import TableAddress, table_address

PAGE_MAX: Final = 25  # API model: of all three lists
CLIENT_TOKEN: Final = Member("ClientToken", String(1, pattern=r"^[^\$]+$"))
_BUCKET_PATTERN: Final = r"^[a-z0-9A-Z]+[\.\-\w]*[a-z0-9A-Z]+$"
# The pattern as it is shown takes cubic time to refuse a long name.
BUCKET_NAME: Final = String(0, 255, _BUCKET_PATTERN, matched_by=r"[a-z0-9A-Z][.\-a-z0-9A-Z_]*[a-z0-9A-Z]")
BUCKET: Final = Member("S3Bucket", BUCKET_NAME, required=True)
BUCKET_OWNER: Final = Member("S3BucketOwner", String(pattern="[0-9]{12}"))
KEY_PREFIX: Final = Member("S3KeyPrefix", String(0, 1024))
COMPRESSION: Final = Member("InputCompressionType", String(one_of=("ZSTD", "NONE", "GZIP")))
ENCRYPTION: Final = (
    Member("S3SseAlgorithm", String(one_of=("AES256", "KMS"))),
    Member("S3SseKmsKeyId", String(1, 2048)),
)

_TOKEN_PATTERN: Final = "([0-9a-f]{16})+"
_KMS_KEY: Final = (
    r"(arn:aws[a-z-]*:kms:[a-z0-9-]+:\d{12}:(key|alias)/[\w/-]+|alias/[\w/-]+|(mrk-)?[0-9a-f-]{32,36})"
)
_ARN: Final = re.compile(r"arn:aws[a-z-]*:dynamodb:([a-z0-9-]+):([0-9]{12}):(.+)", re.DOTALL)


def invalid_request(text: str) -> ApiError:
    return validation(f"Invalid Request: {text}")


def check_constraints(value: str, path: str, shape: String) -> None:
    """Check constraints that the API model lacks. Their error has another prefix than that of a shape."""
    for violation in shape.violations(value, path):
        raise invalid_request(VALIDATION_PREFIX + violation.text)


def check_encryption(given: Request) -> None:
    """Check the members `ENCRYPTION`. Raises `ApiError`."""
    if "S3SseKmsKeyId" in given:
        if given.get("S3SseAlgorithm") != "KMS":
            raise invalid_request("KMS Key Id is not supported for this encryption type")
        check_constraints(given["S3SseKmsKeyId"], "s3SseKmsKeyId", String(pattern=_KMS_KEY))


def split_arn(arn: str) -> tuple[str, str, str] | None:
    """Return the account, Region and resource of an ARN of DynamoDB."""
    found = _ARN.fullmatch(arn)
    return None if found is None else (found[2], found[1], found[3])


def is_in_region(database: Database, caller: Caller, account: str, region: str) -> bool:
    """Whether a resource is in the caller's Region. Raises `ApiError` if it is another account's."""
    own, named = database.backups.namespace(*caller), database.backups.namespace(account, region)
    if own[0] != named[0]:
        raise ApiError("AccessDeniedException", "Access is denied")
    return own == named


async def find_job(
    database: Database, caller: Caller, kind: Kind, arn: str, *, wait: bool = True
) -> Job | None:
    """Return a job of the caller's account and Region. In settled mode it may `wait` for its end."""
    table = table_address("/".join(arn.split("/")[:2]), *caller)
    if table.region == caller.region == database.backups.namespace(*caller)[1]:  # it may be an alias
        arn = arn.replace(table.arn, database.tables.resolve(table)._replace(account=table.account).arn)
    jobs = await database.jobs.read(*caller, arn if wait else None)
    return next((job for job in jobs if (job.arn, job.kind) == (arn, kind)), None)


async def describe_table_job(database: Database, caller: Caller, kind: Kind, arn: str) -> dict[str, Any]:
    """Return the description of an export or import. Raises `ApiError`."""
    name, parts = NAMES[kind], split_arn(arn)
    if parts is None or not re.fullmatch(f"table/[^/]{{3,255}}/{kind}/[^/]+", parts[2]):
        raise validation(f"Invalid {name} ARN")
    if not is_in_region(database, caller, *parts[:2]):
        raise ApiError(f"{name}NotFoundException", f"{name} not found: Invalid {kind} arn")
    job = await find_job(database, caller, kind, arn)
    if job is None:
        text = f"Export not found: {arn}" if kind == "export" else f"Import with arn: {arn} doesn't exist"
        raise ApiError(f"{name}NotFoundException", f"{name} not found: {text}")
    return job.describe()


def listed_table(database: Database, caller: Caller, given: str) -> TableAddress | None:
    """Return the table that the TableArn of a list names, as the catalog has it. None if it is not the caller's."""
    own, parts = database.backups.namespace(*caller), split_arn(given)
    if parts is None:
        return database.tables.resolve(TableAddress(*own, given))
    is_own = database.backups.namespace(*parts[:2]) == own
    table = TableAddress(*own, parts[2].removeprefix("table/"))
    return database.tables.resolve(table) if is_own else None


async def list_jobs(
    database: Database,
    caller: Caller,
    kind: Kind,
    token: str | None,
    count_max: int,
    is_chosen: Callable[[dict[str, Any]], bool] = lambda _: True,
) -> tuple[list[dict[str, Any]], dict[str, str]]:
    """Return the descriptions of a page of jobs in descending order of their ARNs, and the NextToken if there are more."""
    before = None if token is None else _arn_of(token, kind)
    jobs = sorted(await database.jobs.read(*caller), key=lambda job: job.arn, reverse=True)
    described = (job.describe() for job in jobs if job.kind == kind and (before is None or job.arn < before))
    chosen = list(filter(is_chosen, described))
    page = chosen[:count_max]
    return page, {"NextToken": page_token(page[-1][f"{NAMES[kind]}Arn"])} if len(chosen) > count_max else {}


def _arn_of(token: str, kind: Kind) -> str:
    check_constraints(token, "nextToken", String(pattern=_TOKEN_PATTERN))
    arn = bytes.fromhex(token).rstrip(b"\0").decode(errors="replace")
    if split_arn(arn) is None or f"{kind}/" not in arn:
        raise invalid_request(f"Provided nextToken is invalid: {token}")
    return arn


def summaries(described: Iterable[dict[str, Any]], *members: str) -> list[dict[str, Any]]:
    """Return these members of each description, as far as it has them."""
    return [{name: each[name] for name in members if name in each} for each in described]
