"""The shapes of the requests of Application Auto Scaling, and the members that name a target."""

import re
from typing import Final

from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.scalar_shapes import Boolean, Double, Integer, String, Timestamp
from trinamo.model.requests.shapes import List, Map, Member, Request, Structure

_TEXT: Final = String(1, 1600)
_TEXTS: Final = List(_TEXT, 0, 50)
_TAGS: Final = Map(String(0, 256))
_NAMESPACE: Final = Member("ServiceNamespace", _TEXT, required=True)
_TARGET: Final = (
    _NAMESPACE,
    Member("ResourceId", _TEXT, required=True),
    Member("ScalableDimension", _TEXT, required=True),
)
_PAGE: Final = (
    _NAMESPACE,
    Member("ScalableDimension", _TEXT),
    Member("MaxResults", Integer()),
    Member("NextToken", String()),
)
_RESOURCE: Final = Member("ResourceId", _TEXT)
_LIMITS: Final = (Member("MinCapacity", Integer()), Member("MaxCapacity", Integer()))
_ARN: Final = Member(
    "ResourceARN",
    String(1, 1011, r"^arn:.+:application-autoscaling:.+:[0-9]+:scalable-target\/[a-zA-Z0-9-]+$"),
    required=True,
)
_SUSPENDED: Final = ("DynamicScalingInSuspended", "DynamicScalingOutSuspended", "ScheduledScalingSuspended")
_TRACKING: Final = Structure(
    "TargetTrackingScalingPolicyConfiguration",
    Member("TargetValue", Double(), required=True),
    Member(
        "PredefinedMetricSpecification",
        Structure("PredefinedMetricSpecification", Member("PredefinedMetricType", _TEXT, required=True)),
    ),
    Member("CustomizedMetricSpecification", Structure("CustomizedMetricSpecification")),
    Member("ScaleOutCooldown", Integer()),
    Member("ScaleInCooldown", Integer()),
    Member("DisableScaleIn", Boolean()),
)

MEMBERS: Final[dict[str, tuple[Member, ...]]] = {
    "RegisterScalableTarget": (
        *_TARGET,
        *_LIMITS,
        Member("RoleARN", _TEXT),
        Member(
            "SuspendedState", Structure("SuspendedState", *(Member(name, Boolean()) for name in _SUSPENDED))
        ),
        Member("Tags", _TAGS),
    ),
    "DeregisterScalableTarget": _TARGET,
    "DescribeScalableTargets": (*_PAGE, Member("ResourceIds", _TEXTS)),
    "PutScalingPolicy": (
        Member("PolicyName", String(1, 256, r"\p{Print}+", matched_by="[ -~]+"), required=True),
        *_TARGET,
        Member("PolicyType", String(one_of=("StepScaling", "TargetTrackingScaling", "PredictiveScaling"))),
        Member("TargetTrackingScalingPolicyConfiguration", _TRACKING),
    ),
    "DeleteScalingPolicy": (Member("PolicyName", _TEXT, required=True), *_TARGET),
    "DescribeScalingPolicies": (*_PAGE, _RESOURCE, Member("PolicyNames", _TEXTS)),
    "DescribeScalingActivities": (*_PAGE, _RESOURCE, Member("IncludeNotScaledActivities", Boolean())),
    "PutScheduledAction": (
        Member("ScheduledActionName", String(1, 256, r"(?! )[^\x00-\x1f\x7f-\x9f:/|]+(?<! )"), required=True),
        *_TARGET,
        Member("Schedule", _TEXT),
        Member("Timezone", _TEXT),
        Member("StartTime", Timestamp()),
        Member("EndTime", Timestamp()),
        Member("ScalableTargetAction", Structure("ScalableTargetAction", *_LIMITS)),
    ),
    "DeleteScheduledAction": (Member("ScheduledActionName", _TEXT, required=True), *_TARGET),
    "DescribeScheduledActions": (*_PAGE, _RESOURCE, Member("ScheduledActionNames", _TEXTS)),
    "ListTagsForResource": (_ARN,),
    "TagResource": (_ARN, Member("Tags", _TAGS, required=True)),
    "UntagResource": (_ARN, Member("TagKeys", List(String(1, 128), 0, 200), required=True)),
    "GetPredictiveScalingForecast": _TARGET,
}

_RESOURCE_ID: Final = re.compile(r"table/([a-zA-Z0-9_.-]+)(?:/index/([a-zA-Z0-9_.-]+))?")
_DIMENSION: Final = re.compile(r"dynamodb:(table|index):(Read|Write)CapacityUnits")


def check_namespace(request: Request) -> None:
    """Check that a request is about DynamoDB. Raises `ApiError`."""
    if (namespace := request["ServiceNamespace"]) != "dynamodb":
        raise validation(f"Trinamo scales only the service namespace dynamodb, not {namespace}")
    if "ScalableDimension" in request and not _DIMENSION.fullmatch(request["ScalableDimension"]):
        raise _unsupported()


def named_target(request: Request) -> tuple[str, str, str]:
    """Return the table, the index or an empty text, and `Read` or `Write`. Raises `ApiError`."""
    check_namespace(request)
    resource = _RESOURCE_ID.fullmatch(request["ResourceId"])
    dimension = _DIMENSION.fullmatch(request["ScalableDimension"])
    if resource is None or dimension is None or (dimension[1] == "index") != bool(resource[2]):
        raise _unsupported()
    return resource[1], resource[2] or "", dimension[2]


def _unsupported() -> ApiError:
    return validation("Unsupported service namespace, resource type or scalable dimension")
