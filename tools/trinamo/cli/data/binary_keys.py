"""Reads the strings of a key condition as base64 where the key is binary, as the commands print such keys."""

import base64
from typing import Any

import click

from trinamo.cli.common.expressions import RequestExpressions
from trinamo.expressions import ExpressionError, parse_condition
from trinamo.expressions.syntax import Path, Value, children, nodes


def convert_binary_keys(condition: str, expressions: RequestExpressions, described: dict[str, Any]) -> bool:
    """Change the values in `expressions`, and return whether any has changed. Raises `click.ClickException`."""
    definitions = described["AttributeDefinitions"]
    binary = {each["AttributeName"] for each in definitions if each["AttributeType"] == "B"}
    try:
        terms = nodes(parse_condition(condition))
    except ExpressionError:
        return False
    has_changed = False
    for operands in map(children, terms):
        names = {expressions.names[str(each.elements[0])] for each in operands if isinstance(each, Path)}
        placeholders = [each.placeholder for each in operands if isinstance(each, Value)]
        for placeholder in placeholders if names & binary else ():
            if (text := expressions.values[placeholder].get("S")) is None:
                continue
            try:
                base64.b64decode(text, validate=True)
            except ValueError:
                raise click.ClickException(
                    f"the key {min(names & binary)} is binary, but {text[:40]!r} is not base64"
                ) from None
            expressions.values[placeholder] = {"B": text}
            has_changed = True
    return has_changed
