"""The statements of a policy in a template, and IAM's lists, for which a single value may stand."""

import re
from collections.abc import Mapping
from typing import Any

from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.policies import is_served
from trinamo.templates.cloudformation.template import Node
from trinamo.templates.survey import SOURCE, assumed_roles

Tree = dict[str, Any]


def document_of(document: Node, name: str) -> Tree:
    """Return a policy with its statements about DynamoDB. `name` is for explanations."""
    written = document["Statement"]
    if written.value is None:
        raise ValueError(f"{document.source}: this policy has no Statement")
    statements = [found for each in one_or_many(written) if (found := _statement(each)) is not None]
    version = document["Version"].value
    return {"Id": name, **({} if version is None else {"Version": str(version)}), "Statement": statements}


def _statement(node: Node) -> Tree | None:
    actions = node["Action"].evaluate()
    if actions is not None and not any(is_served(str(each)) for each in listed(actions)):
        return (
            next(iter(assumed_roles({"Action": actions})), None) if node.template.reading.is_survey else None
        )
    statement: Tree = node.evaluate()
    if node.template.reading.is_survey:
        statement |= {SOURCE: node.source, **next(iter(assumed_roles(statement)), {})}
    for name in statement.keys() & {
        "Resource",
        "NotResource",
    }:  # the label of a stream is not known beforehand
        statement[name] = [
            re.sub(r"/stream/latest$", "/stream/*", str(each)) for each in listed(statement[name])
        ]
    return statement


def one_or_many(node: Node) -> list[Node]:
    """Return the elements of a list, or a single value. Of `Ref` or `Fn::Sub` it is the result."""
    chosen = node.chosen()
    return [chosen] if isinstance(chosen.value, str | Mapping) else chosen.elements()


def as_written(node: Node) -> list[Node]:
    """Return the elements of a list, or a single value. Only the condition of an `Fn::If` around them is evaluated."""
    node = node.branch()
    match node.value:
        case [*elements]:
            return [node.child(*each) for each in enumerate(elements)]
    return [node]
