"""The condition keys that policies may use here, by where their values come from. All names are in lower case."""

import enum
from typing import Final

PARTITION_KEYS: Final = {
    "dynamodb:leadingkeys": 0,
    "dynamodb:firstpartitionkeyvalues": 0,
    "dynamodb:secondpartitionkeyvalues": 1,
    "dynamodb:thirdpartitionkeyvalues": 2,
    "dynamodb:fourthpartitionkeyvalues": 3,
}
"""With the position of the attribute in the partition key."""
FULL_TABLE_SCAN: Final = "dynamodb:fulltablescan"
OF_TARGETS: Final = {
    "application-autoscaling:service-namespace": "ServiceNamespace",
    "application-autoscaling:scalable-dimension": "ScalableDimension",
}
"""With the member of the request that has the value."""
RESOURCE_TAG: Final = "aws:resourcetag/"
REQUEST_TAG: Final = "aws:requesttag/"


class Origin(enum.Enum):
    """Where the value of a key comes from."""

    REQUEST = enum.auto()
    """The request, its resource or its signature. Nobody can give it."""
    ACCOUNT = enum.auto()
    """The caller's account chooses it. It is missing unless the caller's context has it."""
    DEPLOYMENT = enum.auto()
    """Only AWS knows it: the network, the organization, the way of signing in. It is unknown unless the context has it."""


def _names(prefix: str, names: str, origin: Origin) -> dict[str, Origin]:
    return {f"{prefix}:{name.lower()}": origin for name in names.split()}


_ORIGINS: Final = {
    **dict.fromkeys([*PARTITION_KEYS, *OF_TARGETS], Origin.REQUEST),
    **_names(
        "dynamodb",
        """Attributes Select ReturnValues ReturnConsumedCapacity EnclosingOperation FullTableScan FisActionId
        FisTargetArns""",
        Origin.REQUEST,
    ),
    **_names(
        "aws",
        """CurrentTime EpochTime PrincipalAccount PrincipalArn PrincipalType PrincipalIsAWSService PrincipalServiceName
        PrincipalServiceNamesList RequestedRegion ResourceAccount SecureTransport TagKeys ViaAWSService CalledVia
        CalledViaFirst CalledViaLast SourceArn SourceAccount SourceOwner SourceOrgID SourceOrgPaths RequestTag/
        ResourceTag/""",
        Origin.REQUEST,
    ),
    **_names("aws", "username userid SourceIdentity FederatedProvider PrincipalTag/", Origin.ACCOUNT),
    **_names(
        "aws",
        """SourceIp SourceVpc SourceVpcArn SourceVpce VpcSourceIp VpceAccount VpceOrgID VpceOrgPaths PrincipalOrgID
        PrincipalOrgPaths ResourceOrgID ResourceOrgPaths MultiFactorAuthPresent MultiFactorAuthAge TokenIssueTime
        UserAgent Referer AssumedRoot Ec2InstanceSourceVpc Ec2InstanceSourcePrivateIPv4""",
        Origin.DEPLOYMENT,
    ),
    **dict.fromkeys(("lambda:sourcefunctionarn", "ec2:sourceinstancearn"), Origin.DEPLOYMENT),
}


# Their keys are in no request to DynamoDB. They are named, so that a misspelled `dynamodb` is still refused.
_OTHER_SERVICES: Final = ("cloudformation", "iam", "kms", "s3", "secretsmanager", "sns", "sqs", "sts")


def origin_of(key: str) -> Origin | None:
    """Return where the value of a key comes from, None for a key that is not known here."""
    provider, _, claim = key.partition(":")
    if claim and (
        "." in provider or provider == "saml"
    ):  # of an identity provider: `accounts.google.com:sub`
        return Origin.ACCOUNT
    if claim and provider in _OTHER_SERVICES:
        return Origin.REQUEST
    kind, slash, tag = key.partition("/")
    return None if slash and not tag else _ORIGINS.get(kind + slash)
