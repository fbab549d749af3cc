"""Follows a value from one stack to the resource of another one.

The value of `Ref` is only a logical id here, and stacks often share these. So the way of the value tells which one is meant.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, NamedTuple

import attrs

from trinamo.templates.cloudformation.template import STACKS, Node, Template


class Origin(NamedTuple):
    """A resource of a stack."""

    stack: Template
    logical_id: str


@attrs.frozen
class Links:
    """The stacks that are read together for a role. `check` raises `ValueError` for a policy that the caller cannot have."""

    stacks: Sequence[Template]
    exports: Mapping[str, list[Node]]
    check: Callable[[dict[str, Any]], object]
    notes: list[str] = attrs.field(factory=list)

    def origins(self, node: Node) -> list[Origin]:
        """Return the resources whose `Ref` or ARN a value is. There are several if stacks share an export. Raises `ValueError`."""
        stack = node.template
        stack.reading.spend(node.source)
        node = node.branch()
        match node.value:
            case {"Ref": str(name)} if stack.root["Parameters"][name].value is None:
                return [] if name in node.loops or name.startswith("AWS::") else [Origin(stack, name)]
            case {"Ref": str(name)} if stack.resource is not None:
                return self.origins(stack.resource["Properties"]["Parameters"][name])
            case {"Fn::GetAtt": str(path)}:
                return self._of_attribute(stack, path)
            case {"Fn::GetAtt": [*steps]}:
                return self._of_attribute(stack, ".".join(map(str, steps)))
            case {"Fn::Select": [_, {"Fn::Split": [":" | "/", arn]}]}:  # CDK takes a role's name from its ARN
                return self.origins(node.child("Fn::Select", arn))
            case {"Fn::Sub": str(text)} if whole := re.fullmatch(r"\$\{([\w.]+)\}", text):
                return self.origins(node.child("Fn::Sub", {"Fn::GetAtt" if "." in text else "Ref": whole[1]}))
            case {"Fn::ImportValue": written}:
                export = node.child("Fn::ImportValue", written).text()
                return [] if export in stack.reading.given.parameters else self._of_export(export)
        return []

    def _of_attribute(self, stack: Template, path: str) -> list[Origin]:
        logical_id, _, attribute = path.partition(".")
        if attribute in ("Arn", "PolicyArn"):
            return [Origin(stack, logical_id)]
        nested, _, output = path.partition(".Outputs.")
        if nested not in stack.resources or stack.resources[nested]()["Type"].value not in STACKS:
            return []
        return self.origins(stack.nested(nested).root["Outputs"][output]["Value"])

    def _of_export(self, export: str) -> list[Origin]:
        return [each for value in self.exports.get(export, ()) for each in self.origins(value)]
