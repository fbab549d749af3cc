"""Vector indexes that a request defines: their shapes, their checks in the service's order, and the spec of each."""

from collections.abc import Iterable, Sequence
from typing import Final

from trinamo.model.indexes.index_specs import projection
from trinamo.model.requests.errors import ApiError, invalid_parameters
from trinamo.model.requests.limits import ATTRIBUTE_NAME_SIZE_MAX
from trinamo.model.requests.scalar_shapes import String, long
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.tables.key_schemas import Definitions, first_duplicate
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.request_shapes import INDEX_NAME, KEY_NAME, PROJECTION
from trinamo.model.tables.specs import BillingMode, IndexSpec, VectorIndexSpec

VECTOR_INDEXES_MAX: Final = 5  # observed: of one table
DIMENSIONS_MAX: Final = 4096  # observed
FILTERS_MAX: Final = 18  # DynamoDB: INLINE_FILTER elements of one SearchSchema

VECTOR_INDEX: Final = (
    INDEX_NAME,
    Member(
        "VectorAttribute",
        Structure("VectorAttributeDefinition", Member("AttributeName", KEY_NAME, required=True)),
        required=True,
    ),
    Member(
        "SearchSchema",
        List(
            Structure(
                "SearchSchemaElement",
                Member("AttributeName", String(0, ATTRIBUTE_NAME_SIZE_MAX), required=True),
                Member("SearchSchemaElementType", String(one_of=("HASH", "INLINE_FILTER")), required=True),
            ),
            1,
        ),
    ),
    PROJECTION,
    Member("Dimensions", long(1), required=True),
    Member("DistanceFunction", String(one_of=("COSINE", "DOT_PRODUCT", "EUCLIDEAN")), required=True),
)
VECTOR_INDEXES: Final = Member("VectorIndexes", List(Structure("VectorIndex", *VECTOR_INDEX)))


def vector_indexes(
    given: list[Request],
    others: Sequence[IndexSpec | VectorIndexSpec],
    definitions: Definitions,
    mode: BillingMode,
) -> tuple[VectorIndexSpec, ...]:
    """Return new vector indexes of a table with these other indexes. Raises `ApiError` for an invalid one."""
    if given:
        check_billing_mode(mode)
    existing = [index for index in others if isinstance(index, VectorIndexSpec)]
    dimensions = {index.attribute: index.dimensions for index in existing}
    indexes: list[VectorIndexSpec] = []
    for index in given:
        vector = index["VectorAttribute"]["AttributeName"]
        if index["Dimensions"] > DIMENSIONS_MAX:
            raise invalid_parameters(
                f"Number of dimensions must be between 1 and {DIMENSIONS_MAX} inclusive."
            )
        check_not_defined(vector, definitions)
        if dimensions.setdefault(vector, index["Dimensions"]) != index["Dimensions"]:
            raise _conflict(
                vector, "All VectorIndexes on the same vector attribute must use the same dimensions."
            )
        searched, hash_ = _search_schema(index.get("SearchSchema", []), definitions)
        indexes.append(
            VectorIndexSpec(
                index["IndexName"],
                vector,
                index["Dimensions"],
                index["DistanceFunction"],
                searched,
                hash_,
                projection(index["Projection"]),
            )
        )
    taken = first_duplicate([*(index.name for index in others), *(index["IndexName"] for index in given)])
    if taken is not None:
        raise invalid_parameters(f"Duplicate index name: {taken}")
    if len(given) + len(existing) > VECTOR_INDEXES_MAX:
        raise invalid_parameters(f"VectorIndex count exceeds the per-table limit of {VECTOR_INDEXES_MAX}")
    return tuple(indexes)


def check_not_defined(vector: str, definitions: Definitions) -> None:
    """Check that the attribute with the vectors of an index is not defined for keys. Raises `ApiError`."""
    if vector in definitions:
        raise _conflict(
            vector, "An attribute cannot be defined in AttributeDefinitions when used as a VectorAttribute."
        )


def check_billing_mode(mode: BillingMode) -> None:
    """Check that a table with vector indexes can have this billing mode. Raises `ApiError`."""
    if mode is BillingMode.PROVISIONED:
        raise invalid_parameters("Vector indexes are only supported for PAY_PER_REQUEST tables")


def searched_names(indexes: Iterable[VectorIndexSpec]) -> set[str]:
    """Return the names of the attributes by which these indexes can be searched."""
    return {attribute.name for index in indexes for attribute in index.searched}


def _conflict(attribute: str, reason: str) -> ApiError:
    return invalid_parameters(f"Conflicting attribute definition for '{attribute}'. {reason}")


def _search_schema(
    schema: list[Request], definitions: Definitions
) -> tuple[tuple[KeyAttribute, ...], KeyAttribute | None]:
    """Return the attributes of a SearchSchema, and its HASH attribute. Raises `ApiError` for an invalid one."""
    names = [element["AttributeName"] for element in schema]
    if not definitions.keys() >= set(names):
        raise invalid_parameters("One element in SearchSchema is not defined in attribute definitions")
    if first_duplicate(names) is not None:
        raise invalid_parameters("SearchSchema contains a duplicate AttributeName")
    attributes = tuple(KeyAttribute(name, definitions[name]) for name in names)
    hashes = [
        attribute
        for attribute, element in zip(attributes, schema, strict=True)
        if element["SearchSchemaElementType"] == "HASH"
    ]
    if len(hashes) > 1:
        raise invalid_parameters(
            f"Value '{len(hashes)}' at 'SearchSchema' failed to satisfy constraint:"
            " Member must have HASH count less than or equal to 1"
        )
    if len(schema) - len(hashes) > FILTERS_MAX:  # this text is ours
        raise invalid_parameters(
            f"Value '{len(schema) - len(hashes)}' at 'SearchSchema' failed to satisfy constraint:"
            f" Member must have INLINE_FILTER count less than or equal to {FILTERS_MAX}"
        )
    return attributes, hashes[0] if hashes else None
