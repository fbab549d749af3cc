"""The keys and attributes that a statement of PartiQL names."""

from collections.abc import Sequence

from trinamo.expressions.syntax import And, Node, Path, nodes
from trinamo.model.requests.errors import validation
from trinamo.model.values.items import AttributeValue
from trinamo.partiql import InsertPlan, Statement, transaction_plan
from trinamo.partiql.syntax import Delete, Exists, Insert, Select, Update


class StatementValues:
    """A statement with its parameters, planned as the operation will plan it. Raises `ApiError`."""

    def __init__(self, statement: Statement, parameters: Sequence[AttributeValue]) -> None:
        self._names = statement.names
        self._body = statement.body.select if isinstance(statement.body, Exists) else statement.body
        self._plan = transaction_plan(statement, parameters)
        if isinstance(self._plan, InsertPlan) and self._plan.item.error is not None:
            raise validation(self._plan.item.error.text)

    @property
    def has_columns(self) -> bool:
        return isinstance(self._body, Select) and self._body.columns is not None

    @property
    def return_values(self) -> str:
        """Its RETURNING, as the ReturnValues of a write."""
        image = self._body.returning if isinstance(self._body, Update | Delete) else None
        return "NONE" if image is None else image.replace("MODIFIED", "UPDATED").replace(" ", "_")

    def values_of(self, attribute: str) -> list[AttributeValue]:
        """Return values of which every item that it reads or writes has one. There are none if an item may have any."""
        if isinstance(self._plan, InsertPlan):
            item = self._plan.item.tree
            return [item[attribute]] if attribute in item else []
        where = self._plan.where
        if where is None or not where.fixes(And(where.terms), attribute):
            return []
        terms = [term for branch in where.branches(And(where.terms), [attribute]) for term in branch]
        equalities = filter(None, map(where.equality, terms))
        return [where.values[placeholder] for name, placeholder in equalities if name == attribute]

    def attributes(self) -> list[str]:
        """Return the top-level attributes that it names."""
        body = self._body
        if isinstance(body, Insert):
            assert isinstance(self._plan, InsertPlan)
            return list(self._plan.item.tree)
        trees: list[Node] = [*(body.actions if isinstance(body, Update) else ())]
        trees += [] if body.where is None else [body.where]
        paths = [node for tree in trees for node in nodes(tree) if isinstance(node, Path)]
        found = [self._names[str(path.elements[0])] for path in paths]
        if isinstance(body, Select):
            found += [str(column[0]) for column in body.columns or ()] + [each.name for each in body.order]
        return found
