"""Inserts the parameters of a request into a statement: computes the values of placeholders, and the update.

`SET a = set_add(a, v)` is the action `ADD a v` of an update expression, and `SET a = set_delete(a, v)` is `DELETE a v`.
Other uses of these functions are refused.
"""

from collections.abc import Mapping, Sequence
from typing import Final

import attrs

from trinamo.expressions import errors as expression_errors
from trinamo.expressions.syntax import (
    Action,
    ConditionTree,
    FunctionCall,
    Node,
    Operand,
    Path,
    Section,
    UpdateTree,
    Value,
    nodes,
)
from trinamo.model.requests.errors import validation
from trinamo.model.values.items import AttributeValue, Item, type_of
from trinamo.model.values.validation import read_attributes
from trinamo.partiql import errors
from trinamo.partiql.literals import SET_TYPES, value_of
from trinamo.partiql.syntax import Statement

_SECTIONS: Final[Mapping[str, Section]] = {"set_add": "ADD", "set_delete": "DELETE"}
_SECTION_ORDER: Final = ("SET", "REMOVE", "ADD", "DELETE")


@attrs.define
class Binding:
    """Computes the values of a statement's placeholders, in order of writing, so that the first error is reported."""

    statement: Statement
    parameters: Sequence[AttributeValue]
    values: Item = attrs.field(factory=dict)

    def bind(self, where: ConditionTree) -> None:
        """Compute the values in the WHERE."""
        self._bind(self.statement.memo.get("nodes", nodes, where))

    def _bind(self, found: Sequence[Node]) -> None:
        for node in found:
            if isinstance(node, Value):
                self.values[node.placeholder] = value_of(
                    self.statement.literals[node.placeholder], self.parameters
                )
            elif isinstance(node, FunctionCall) and node.function in _SECTIONS:
                raise errors.misplaced_set_function(node.function)

    def update(self, actions: Sequence[Action]) -> UpdateTree:
        """Return the update of these actions, and compute the values in them."""
        found = [self._action(action) for action in actions]
        return UpdateTree(tuple(sorted(found, key=lambda each: _SECTION_ORDER.index(each.section))))

    def _action(self, action: Action) -> Action:
        match action.operand:
            case None:
                return action
            case FunctionCall(function, arguments) if function in _SECTIONS:
                members = self._members(action.path, function, arguments)
                return Action(_SECTIONS[function], action.path, members)
            case operand:
                self._bind(nodes(operand))
                return action

    def _members(self, path: Path, function: str, arguments: Sequence[Operand]) -> Value:
        """Return the placeholder of the set that is added or deleted."""
        match arguments:
            case (Path() as changed, Value() as members) if changed == path:
                self._bind([members])
                code = type_of(self.values[members.placeholder])
                if code not in SET_TYPES.values():
                    raise validation(expression_errors.operand_type(function, code).text)
                return members
        raise errors.misplaced_set_function(function)

    def check_values(self) -> None:
        """Make the values canonical. Raises `ApiError` for the first invalid one."""
        read = read_attributes(self.values)
        if read.error is not None:
            raise validation(read.error.text)
        self.values = read.tree
