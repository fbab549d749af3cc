"""Follows a value from one stack to the resource of another one.

Here `Ref` returns only a logical ID, and several stacks may have a resource with that ID. So the value is not evaluated. Its
imports, parameters and outputs are followed back to the stack that declares the resource.
"""

import re
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple

import attrs

from trinamo.templates.cloudformation.exports import Exports
from trinamo.templates.cloudformation.template import STACKS, Node, Template


class StackResource(NamedTuple):
    """A resource of a stack."""

    stack: Template
    logical_id: str


@attrs.frozen
class Links:
    """The stacks that are read together for a role. `check` raises `ValueError` for a policy that the caller cannot have."""

    stacks: Sequence[Template]
    exports: Exports
    check: Callable[[dict[str, Any]], object]
    notes: list[str] = attrs.field(factory=list)

    def origins(self, node: Node) -> list[StackResource]:
        """Return the resources whose `Ref` or ARN a value is. There are several if stacks share an export. Raises `ValueError`."""
        stack = node.template
        stack.reading.spend(node.source)
        node = node.branch()
        match node.value:
            case {"Ref": str(name)} if stack.root["Parameters"][name].value is None:
                return [] if name in node.loops or name.startswith("AWS::") else [StackResource(stack, name)]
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

    def _of_attribute(self, stack: Template, path: str) -> list[StackResource]:
        logical_id, _, attribute = path.partition(".")
        if attribute in ("Arn", "PolicyArn"):
            return [StackResource(stack, logical_id)]
        nested, _, output = path.partition(".Outputs.")
        if nested not in stack.resources or stack.resources[nested]()["Type"].value not in STACKS:
            return []
        return self.origins(stack.nested(nested).root["Outputs"][output]["Value"])

    def _of_export(self, export: str) -> list[StackResource]:
        return [each for value in self.exports.outputs(export) for each in self.origins(value)]
