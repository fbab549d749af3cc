"""The keys that a valid SELECT lists with IN or OR. DynamoDB reads ten of them for each page.

So `SELECT * FROM orders WHERE id IN [...]` with eleven IDs has a second page, however small the items are.
"""

from copy import deepcopy
from typing import NamedTuple

from trinamo.bugs.chaos.records.runs import Request
from trinamo.expressions.syntax import And
from trinamo.model.requests.errors import ApiError


class KeyList(NamedTuple):
    """A SELECT lists `length` keys, and one page reads `page_length` of them.

    `are_items` says that each key is a whole primary key, and not a range.
    """

    length: int
    page_length: int
    are_items: bool


def key_list_of(read: Request) -> KeyList | None:
    """Return the keys that a SELECT lists, or None for a read of one range, or of a whole table or index."""
    part, schema = read.accesses[0], read.schema
    if part.statement is None or schema is None:
        return None
    # The PartiQL planner says how DynamoDB splits the WHERE clause. It makes one *branch* for each listed key.
    from trinamo.partiql import SelectPlan, plan
    from trinamo.partiql.limits import PAGE_BRANCHES_MAX

    index = schema.indexes.get(part.index or "")
    key = index.key if index else schema.key
    try:
        select = plan(part.statement, deepcopy(read.parameters.get("Parameters") or ()))
        where = select.where if isinstance(select, SelectPlan) else None
        # Unless each branch sets the partition key equal to a value, the SELECT is a scan.
        if where is None or not where.fixes(And(where.terms), key[0]):
            return None
        branches = where.branches(And(where.terms), key)
    except ApiError:  # an upstream may accept more statements than our nodes
        return None
    # A single branch with the whole clause means that it has no IN or OR on a key.
    if branches == [where.terms]:
        return None
    are_items = index is None and where.fixes(And(where.terms), key[-1])
    return KeyList(len(branches), PAGE_BRANCHES_MAX, are_items)


def has_unread_keys(read: Request) -> bool:
    """Whether a page has ended because the SELECT lists too many keys, and not at its Limit or at 1 MB."""
    # A page that ends between two keys has a NextToken, but no LastEvaluatedKey.
    if not read.response.get("NextToken") or read.response.get("LastEvaluatedKey"):
        return False
    if len(read.found) == read.parameters.get("Limit"):
        return False
    keys = key_list_of(read)
    return keys is not None and keys.length > keys.page_length
