"""Refuses the keys that a file repeats in or around a table or items. The parsers keep the last one, and readers never see the others."""

import json
import re
from functools import partial
from itertools import chain
from typing import Any, Final

from trinamo.server.init.source import Source
from trinamo.templates.misspellings import Misdeclared

_CHARACTERS_MAX: Final = 1 << 20  # CloudFormation's limit. Larger files are dumps, which programs write
_TYPE: Final = re.compile(r"AWS::(DynamoDB::|Serverless::SimpleTable)")
_OF_TERRAFORM: Final = "aws_dynamodb_table"
_PRIMARY_KEYS: Final = ("KeySchema", "KeyAttributes")  # of a request or description, and of NoSQL Workbench
_TABLE: Final = re.compile("|".join([_TYPE.pattern, f'"{_OF_TERRAFORM}"', *_PRIMARY_KEYS]))
_REPEATABLE: Final = ("<<", "//")  # YAML's merges, and comments in Terraform's JSON
_CONVERTED: Final = {f"tag:yaml.org,2002:{each}" for each in ("str", "int", "float", "bool")}
_REMEDY: Final = "only one value can be loaded, so merge them or remove one"


def check_repeated_keys(source: Source, *, has_items: bool = False) -> None:
    """Raise `Misdeclared` if a value is lost that is a part of a table or contains one, or if the file `has_items`."""
    if not has_items and (len(source.text) > _CHARACTERS_MAX or not _TABLE.search(source.text)):
        return
    if (in_json := _repeated_in_json(source.text)) == []:
        return
    import yaml

    text = source.text.replace("\t", " ")  # JSON is YAML, unless it is indented with tabs
    try:
        waiting: list[tuple[Any, bool]] = [(yaml.compose(text, yaml.CSafeLoader), has_items)]
    except yaml.YAMLError:
        if has_items and in_json:  # YAML lacks the escapes of surrogate pairs
            raise Misdeclared(f"{source.name}: an object repeats {in_json[0]}; {_REMEDY}") from None
        return  # JavaScript, or JSON with comments
    seen: set[int] = set()  # aliases share their nodes
    for node, in_table in waiting:
        if id(node) in seen or not isinstance(node, yaml.CollectionNode):
            continue
        seen.add(id(node))
        if isinstance(node, yaml.SequenceNode):
            waiting += [(each, in_table) for each in node.value]
            continue
        pairs = [
            (key, value)
            for key, value in node.value
            if isinstance(key.value, str) and key.value not in _REPEATABLE
        ]
        types = (value.value for key, value in pairs if key.value == "Type" and isinstance(value.value, str))
        last = {key.value: key for key, _ in pairs}
        kept = {key.value: value for key, value in pairs}
        is_table = in_table or any(map(_TYPE.match, types)) or any(each in last for each in _PRIMARY_KEYS)
        for key, value in pairs:
            is_of_table = is_table or key.value == _OF_TERRAFORM
            if last[key.value] is key:
                waiting.append((value, is_of_table))
            elif is_of_table or _TABLE.search(text, value.start_mark.index, value.end_mark.index):
                lost = Source(source.name, line=key.start_mark.line + 1)
                later_line = last[key.value].start_mark.line + 1
                if not _are_equal(value, kept[key.value], is_typed=has_items):
                    raise Misdeclared(f"{lost}: {key.value} is repeated in line {later_line}; {_REMEDY}")


def _are_equal(one: Any, other: Any, *, is_typed: bool) -> bool:
    """Compare nodes by value, whatever their quotes and the order of their keys. A template's 5 equals its "5", unless `is_typed`."""
    tags = {one.tag, other.tag}
    if one.id != other.id or (len(tags) > 1 and (is_typed or not tags <= _CONVERTED)):
        return False
    if one.id == "scalar":
        return bool(one.value == other.value)
    parts = [each.value for each in (one, other)]
    if one.id == "mapping":
        parts = [list(chain(*sorted(pairs, key=lambda pair: str(pair[0].value)))) for pairs in parts]
    return len(one.value) == len(other.value) and all(map(partial(_are_equal, is_typed=is_typed), *parts))


def _repeated_in_json(text: str) -> list[str] | None:
    """Return the names whose values are lost, or None if this is not JSON.

    This is much faster than finding the lines with YAML's parser, and files of items can be large.
    """
    names: list[str] = []

    def members(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        found = dict(pairs)
        if len(found) < len(pairs):
            names.extend(name for name, value in pairs if value != found[name] and name not in _REPEATABLE)
        return found

    try:
        json.loads(text, object_pairs_hook=members, parse_float=str)
    except ValueError:
        return None
    return names
