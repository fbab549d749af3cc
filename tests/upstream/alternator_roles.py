"""The roles of the stand-in for Alternator, as with `alternator_enforce_authorization`. It has no client certificates."""

import re

import attrs
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials

from trinamo.model.requests.errors import ApiError

NEEDS = {
    **dict.fromkeys(("GetItem", "BatchGetItem", "Query", "Scan", "GetRecords"), "SELECT"),
    **dict.fromkeys(("PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem"), "MODIFY"),
    **dict.fromkeys(("UpdateTable", "UpdateTimeToLive", "TagResource", "UntagResource"), "ALTER"),
    "CreateTable": "CREATE",
    "DeleteTable": "DROP",
}
EVERYTHING = frozenset(NEEDS.values())
_SIGNED = re.compile(r"Credential=(.*)/\d+/(.*)/(.*)/aws4_request, ?SignedHeaders=(.*), ?Signature=(.*)")


@attrs.define
class Role:
    """A grant is a permission for everything, or for one thing: `SELECT T`, `SELECT T:INDEX`, `SELECT T_scylla_cdc_log`."""

    salted_hash: str
    grants: set = attrs.field(default=EVERYTHING, converter=set)


def authenticate(roles, headers, body):
    """Return the name of the role that has signed a request. Any Region will do."""
    signed = _SIGNED.search(headers.get("authorization", ""))
    if signed is None:
        raise ApiError("MissingAuthenticationTokenException", "the request has no signature")
    name, region, service, members, signature = signed.groups()
    if name not in roles:
        raise ApiError("UnrecognizedClientException", f"User not found: {name}")
    covered = {each: headers[each] for each in members.split(";")}
    request = AWSRequest("POST", f"http://{headers['host']}/", covered, body)
    request.context["timestamp"] = headers["x-amz-date"]
    signer = SigV4Auth(Credentials(name, roles[name].salted_hash), service, region)
    if signature != signer.signature(
        signer.string_to_sign(request, signer.canonical_request(request)), request
    ):
        raise ApiError("UnrecognizedClientException", "wrong signature")
    return name


def authorize(name, role, operation, request, streams):
    """Describing, listing and GetShardIterator need no grant."""
    permission = NEEDS.get(operation)
    if permission is None or permission in role.grants:
        return
    for resource in _resources(request, streams):
        if f"{permission} {resource}" not in role.grants:
            raise ApiError(
                "AccessDeniedException", f"the role {name} has no {permission} access on {resource}"
            )


def _resources(request, streams):
    if "ShardIterator" in request:
        return [f"{streams.table_of(request['ShardIterator'])}_scylla_cdc_log"]
    if "IndexName" in request:
        return [f"{request['TableName']}:{request['IndexName']}"]
    return request.get("RequestItems") or [
        request.get("TableName") or request["ResourceArn"].rpartition("/")[2]
    ]
