"""The statements of a policy in a template, and IAM's lists, for which a single value may stand."""

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Any

from trinamo.base import Tree
from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.policies import is_served
from trinamo.server.init.source import Unresolved
from trinamo.templates.cloudformation.template import Node
from trinamo.templates.survey import ANY_ACTION, GAP, SOURCE, action_patterns, assumed_roles


def document_of(document: Node, name: str) -> Tree:
    """Return a policy with its statements about DynamoDB. `name` is for explanations."""
    written = document["Statement"]
    if written.value is None:
        raise ValueError(f"{document.source}: this policy has no Statement")
    statements = read_branches(written, _statements, _actions_of)
    version = document["Version"].value
    return {"Id": name, **({} if version is None else {"Version": str(version)}), "Statement": statements}


def read_branches(
    node: Node, read: Callable[[Node], Iterable[Tree]], actions_of: Callable[[list[Tree]], frozenset[str]]
) -> list[Tree]:
    """Read a list, or a single value. `read` gets each element, as it is written.

    In a survey, an `Fn::If` is a choice only about the actions of its other branch. For example,
    `!If [IsProd, {Action: sns:Publish}, !Ref AWS::NoValue]` leaves no doubt that a role lacks dynamodb:PutItem.
    """
    template = node.template
    if not template.reading.is_survey:
        return [each for element in as_written(node) for each in read(element)]
    match node.value:
        case [*elements]:
            children = (node.child(*each) for each in enumerate(elements))
            return [each for child in children for each in read_branches(child, read, actions_of)]
        case {"Fn::If": [condition, first, second]}:
            call = node.child("Fn::If", None)

            def branch(holds: bool) -> list[Tree]:
                return read_branches(call.child(2 - holds, first if holds else second), read, actions_of)

            try:
                with template.reading.choosing_only(lambda: actions_of(branch(not holds))):
                    holds = template.holds(call.child(0, condition))
            except Unresolved:  # a parameter without a default decides, so both branches may exist
                return [*branch(True), *branch(False)]
            return branch(holds)
    return list(read(node))


def actions_of_policies(documents: list[Tree]) -> frozenset[str]:
    return _actions_of([each for document in documents for each in document["Statement"]])


def _actions_of(statements: list[Tree]) -> frozenset[str]:
    return frozenset().union(
        *(ANY_ACTION if GAP in each else action_patterns(each.get("Action")) for each in statements)
    )


def _statements(node: Node) -> list[Tree]:
    return [found for each in one_or_many(node) if (found := _statement(each)) is not None]


def _statement(node: Node) -> Tree | None:
    reading = node.template.reading
    actions = _actions(node["Action"])
    if actions is not None and not any(is_served(str(each)) for each in listed(actions)):
        return next(iter(assumed_roles({"Action": actions})), None) if reading.is_survey else None
    if reading.is_survey and actions is not None:
        with reading.choosing_only(lambda: action_patterns(actions)):
            values = {name: member().evaluate() for name, member in node.entries() if name != "Action"}
        statement: Tree = {name: each for name, each in values.items() if each is not None} | {
            "Action": actions
        }
    else:
        statement = node.evaluate()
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


def _actions(written: Node) -> Any:
    """Return the value of a statement's Action, None if it has none."""
    if written.value is None or not written.template.reading.is_survey:
        return written.evaluate()
    found = read_branches(
        written, lambda node: [{"Action": each.evaluate()} for each in one_or_many(node)], _actions_of
    )
    return [each["Action"] for each in found]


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
