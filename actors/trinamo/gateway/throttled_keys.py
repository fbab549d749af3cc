"""The partition keys of a request that was throttled before it began, as by a fault. Nothing in it has been validated."""

from collections.abc import Sequence

from trinamo.access.accesses import Access, Action
from trinamo.access.expression_form import with_expressions
from trinamo.access.statements import attributes_of
from trinamo.expressions.request import FILTER, KEY_CONDITION, NAMES, PROJECTION, VALUES, Expressions
from trinamo.model.indexes.global_index_keys import partition_prefix_of
from trinamo.model.requests.limits import PARTITION_KEY_SIZE_MAX
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.specs import TableSpec
from trinamo.model.values.validation import accept_attributes
from trinamo.usage.charges import Charge, Resource

_PREFIX_SIZE_MAX = 2 * PARTITION_KEY_SIZE_MAX + 128  # escapes may double a value


def with_keys(throttle: Charge, parts: Sequence[Access], spec: TableSpec) -> Charge:
    """Return the charge for the throttled parts of one table, with their keys if each part has one."""
    read = next((each for each in spec.global_indexes if each.name == parts[0].index), None)
    if throttle.resource.index and read is None:  # the key of a write in a GSI may depend on the stored item
        return throttle
    partition = (spec.keys.partition,) if read is None else read.partition
    sort = next((each.sort for each in spec.local_indexes if each.name == parts[0].index), None)
    sort = sort or (spec.keys.attributes[1:] if read is None else read.sort)
    try:
        keys = [_prefix(part, partition, sort) for part in parts]
    except Exception:  # noqa: BLE001 - the encoders expect checked values, and a Scan or an invalid part has no key
        return throttle
    if max(map(len, keys)) > _PREFIX_SIZE_MAX:
        return throttle
    resource = Resource(throttle.resource.table, "" if read is None else read.name)
    return throttle._replace(resource=resource, keys=keys, attributes=partition)


def _prefix(part: Access, partition: Sequence[KeyAttribute], sort: Sequence[KeyAttribute]) -> bytes:
    if part.statement is None and part.action is Action.SELECT:
        members = with_expressions(part).members
        texts = {name: members.get(name) for name in (KEY_CONDITION, FILTER, PROJECTION)}
        expressions = Expressions.read(texts, members.get(NAMES), accept_attributes(members[VALUES]).tree)
        return partition_prefix_of(partition, expressions.key_condition(partition, sort).partition)
    given = attributes_of(part)
    key = accept_attributes({each.name: given[each.name] for each in partition}).tree
    return partition_prefix_of(partition, list(key.values()))
