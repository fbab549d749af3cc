"""The vector indexes of the stand-in for Alternator. They share only the name `VectorIndexes` with those of DynamoDB."""

import math

from upstream.alternator_streams import invalid

KEYS_ONLY = {"ProjectionType": "KEYS_ONLY"}
NEAR = {"IndexName": "near", "VectorAttribute": {"AttributeName": "spot", "Dimensions": 1}}
NEAR_ON_AWS = NEAR | {
    "VectorAttribute": {"AttributeName": "spot"},
    "Dimensions": 1,
    "DistanceFunction": "EUCLIDEAN",
    "Projection": KEYS_ONLY,
}
"""One index in both forms, for tests."""


def described(index):
    """Return the description of a new index. Its dimensions are inside `VectorAttribute`."""
    if "Dimensions" not in index["VectorAttribute"]:
        raise invalid("VectorAttribute needs Dimensions")
    if index.get("Projection", KEYS_ONLY) != KEYS_ONLY:
        raise invalid("a vector index projects only the keys")
    kept = {name: index[name] for name in ("IndexName", "VectorAttribute")}
    return kept | {"Projection": KEYS_ONLY, "IndexStatus": "ACTIVE"}


def updated(indexes, update):
    if "Create" in update:
        return [*indexes, described(update["Create"])]
    return [each for each in indexes if each["IndexName"] != update["Delete"]["IndexName"]]


def nearest(indexes, request, items):
    """Return the items that a Query with `VectorSearch` finds. `Limit` is their number, and there is no next page."""
    found = [each["VectorAttribute"] for each in indexes if each["IndexName"] == request.get("IndexName")]
    if not found or "Limit" not in request or "ExclusiveStartKey" in request or request.get("ConsistentRead"):
        raise invalid("VectorSearch needs a vector index and a Limit, and has no pages or consistent reads")
    name, wanted = found[0]["AttributeName"], _numbers(request["VectorSearch"]["QueryVector"])
    if len(wanted) != found[0]["Dimensions"]:
        raise invalid("the length of QueryVector differs from Dimensions")
    indexed = [item for item in items if len(_numbers(item.get(name, {}))) == len(wanted)]
    return sorted(indexed, key=lambda item: math.dist(_numbers(item[name]), wanted))[: request["Limit"]]


def _numbers(value):
    return [float(each["N"]) for each in value.get("L", ()) if "N" in each]
