"""KeySchema parameters: checked in the service's order, and resolved to key attributes with their types.

The service first checks that AttributeDefinitions defines each attribute, then the structure of the schema. The errors of
the first check differ between the schema of a table and that of an index.
"""

from collections.abc import Iterable

from trinamo.model.requests.errors import invalid_parameters, validation
from trinamo.model.requests.limits import INDEX_KEY_ATTRIBUTES_MAX
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.keys import KeyAttribute, KeySchema

Definitions = dict[str, str]
"""Types of attributes by name."""


def definitions_of(given: list[Request]) -> Definitions:
    """Return the types that AttributeDefinitions defines."""
    return {each["AttributeName"]: each["AttributeType"] for each in given}


def first_duplicate(names: Iterable[str]) -> str | None:
    """Return the first name that occurs a second time, None if there is none."""
    seen: set[str] = set()
    for name in names:
        if name in seen:
            return name
        seen.add(name)
    return None


def read_table_key(elements: list[Request], definitions: Definitions) -> KeySchema:
    """Return the key of a table. Raises `ApiError` for an invalid KeySchema."""
    names = _names(elements)
    if len(names) == 1 and definitions:
        _check_defined(names, definitions)
    elif len(names) > len(definitions) or not all(name in definitions for name in names):
        raise validation("Invalid KeySchema: Some index key attribute have no definition")
    return _key_schema(elements, definitions)


def read_local_index_key(elements: list[Request], definitions: Definitions) -> KeySchema:
    """Return the key of a local index. Raises `ApiError` for an invalid KeySchema."""
    _check_defined(_names(elements), definitions)
    return _key_schema(elements, definitions)


def _key_schema(elements: list[Request], definitions: Definitions) -> KeySchema:
    _check_structure(elements)
    attributes = _key_attributes(elements, definitions)
    return KeySchema(attributes[0], attributes[1] if len(attributes) > 1 else None)


def read_global_index_key(
    elements: list[Request], definitions: Definitions
) -> tuple[tuple[KeyAttribute, ...], tuple[KeyAttribute, ...]]:
    """Return the partition key and sort key attributes of a global index, up to four of each."""
    names = _names(elements)
    _check_defined(names, definitions)
    kinds = [element["KeyType"] for element in elements]
    if kinds[0] != "HASH" or (len(names) == 2 and names[0] == names[1]):
        _check_structure(elements)
    hashes = kinds.count("HASH")
    if "HASH" in kinds[hashes:]:
        raise invalid_parameters("All HASH key attributes must precede RANGE key attributes in the KeySchema")
    if len(set(names)) < len(names):
        raise validation("The KeySchema contains multiple key attributes with the same name")
    for kind in ("HASH", "RANGE"):
        if kinds.count(kind) > INDEX_KEY_ATTRIBUTES_MAX:
            raise invalid_parameters(
                f"The KeySchema exceeds the maximum allowed number of {kind} key attributes"
            )
    attributes = _key_attributes(elements, definitions)
    return attributes[:hashes], attributes[hashes:]


def check_all_used(definitions: Definitions, request: Request) -> None:
    """Check that a new table uses every defined attribute in a key, or in a vector index. Raises `ApiError`.

    If a key attribute is not defined, that error is left to the check of its index.
    """
    indexes = [*request.get("LocalSecondaryIndexes", ()), *request.get("GlobalSecondaryIndexes", ())]
    vector = request.get("VectorIndexes", ())
    schemas = [each["KeySchema"] for each in (request, *indexes)]
    schemas += [index.get("SearchSchema", []) for index in vector]
    used = dict.fromkeys(name for schema in schemas for name in _names(schema))
    vectors = {index["VectorAttribute"]["AttributeName"] for index in vector}
    if used.keys() - definitions.keys() or not definitions.keys() - used.keys() - vectors:
        return
    if indexes:
        raise invalid_parameters(
            f"Some AttributeDefinitions are not used. AttributeDefinitions: [{', '.join(definitions)}],"
            f" keys used: [{', '.join(used)}]"
        )
    raise invalid_parameters(
        "Number of attributes in KeySchema does not exactly match number of attributes defined in AttributeDefinitions"
    )


def _names(elements: list[Request]) -> list[str]:
    return [element["AttributeName"] for element in elements]


def _key_attributes(elements: list[Request], definitions: Definitions) -> tuple[KeyAttribute, ...]:
    return tuple(KeyAttribute(name, definitions[name]) for name in _names(elements))


def _check_defined(names: list[str], definitions: Definitions) -> None:
    """Check that every key attribute is defined. Raises `ApiError`."""
    if not all(name in definitions for name in names):
        raise invalid_parameters(
            "Some index key attributes are not defined in AttributeDefinitions."
            f" Keys: [{', '.join(names)}], AttributeDefinitions: [{', '.join(definitions)}]"
        )


def _check_structure(elements: list[Request]) -> None:
    if elements[0]["KeyType"] != "HASH":
        raise validation("Invalid KeySchema: The first KeySchemaElement is not a HASH key type")
    if len(elements) == 1:
        return
    if elements[0]["AttributeName"] == elements[1]["AttributeName"]:
        raise validation("Both the Hash Key and the Range Key element in the KeySchema have the same name")
    if elements[1]["KeyType"] != "RANGE":
        raise validation("Invalid KeySchema: The second KeySchemaElement is not a RANGE key type")
