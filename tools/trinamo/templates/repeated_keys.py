"""Names the keys that a file repeats in or around a table or items. The parsers keep the last one, and readers never see the others."""

import json
import re
from collections.abc import Iterator
from typing import Any, Final

from trinamo.server.init.source import Source

_CHARACTERS_MAX: Final = 1 << 20  # CloudFormation's limit. Larger files are dumps, which programs write
_TABLE: Final = re.compile(r"AWS::(DynamoDB::|Serverless::SimpleTable)")


def repeated_keys(source: Source, *, has_items: bool = False) -> Iterator[str]:
    """Yield a note for each value that is lost, if it is a part of a table or contains one, or if the file `has_items`."""
    if has_items:
        if _is_json_without_repeats(source.text):
            return
    elif not _TABLE.search(source.text) or len(source.text) > _CHARACTERS_MAX:
        return
    import yaml

    text = source.text.replace("\t", " ")  # JSON is YAML, unless it is indented with tabs
    try:
        waiting: list[tuple[Any, bool]] = [(yaml.compose(text, yaml.CSafeLoader), has_items)]
    except yaml.YAMLError:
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
            (key, value) for key, value in node.value if isinstance(key.value, str) and key.value != "<<"
        ]
        types = (value.value for key, value in pairs if key.value == "Type" and isinstance(value.value, str))
        is_table = in_table or any(map(_TABLE.match, types))
        last = {key.value: key for key, _ in pairs}
        for key, value in pairs:
            if last[key.value] is key:
                waiting.append((value, is_table))
            elif is_table or _TABLE.search(text, value.start_mark.index, value.end_mark.index):
                yield (
                    f"{source.name}:{key.start_mark.line + 1}: {key.value} is repeated in line"
                    f" {last[key.value].start_mark.line + 1}; this one is left out"
                )


def _is_json_without_repeats(text: str) -> bool:
    """This is much faster than finding the lines with YAML's parser, and files of items can be large."""

    def check(pairs: list[tuple[str, Any]]) -> None:
        if len(pairs) > 1 and len(dict(pairs)) < len(pairs):
            raise ValueError

    try:
        json.loads(text, object_pairs_hook=check)
    except ValueError:
        return False
    return True
