"""Withdraws `growing-item` where the source caps the collection. Requests cannot show a cap that no test reaches.

A cap is a slice of the collection, a removal from it, or a comparison of its length with a limit. The collection is known by
the name of its attribute, and by the variables that are assigned from it. So a slice of an ID or a date is no cap.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from trinamo.advice.findings import Rule
from trinamo.findings.model import Location

_ASSIGNMENT: Final = re.compile(r"\b(\w+)\s*(?::[^=\n]{1,80})?:?=(?![=>])([^\n]*)")
_RETURNED_SLICE: Final = re.compile(r"""\breturn [\w.\["'\]]+(\.slice\([^()]*\)|\[[^\]]*:[^\]]*\])""")
_TAIL: Final = r"\.slice\(\s*-(?!1\))|\[-[\w.]+:\]|\[len\("
_HEAD: Final = r"\.(slice|splice|subList)\(\s*0\s*,|\[:[\w.]+\]"
_REMOVAL: Final = r"\.(shift|pop|popleft|remove|removeFirst|removeLast)\(0?\)"
_LIMIT: Final = r"\s*([-+]\s*1\s*)?[<>]=?\s*(?![01]\b)\w"


def without_capped(advice: Mapping[str, Any], code_at: Callable[[Sequence[Location]], str]) -> dict[str, Any]:
    """Return the result of `conclude` without such findings. `code_at` returns the text of the functions at some lines."""
    growing = [each for each in advice["findings"] if each["rule"] == Rule.GROWING_ITEM.id]
    capped = [
        each
        for each in growing
        if each["subject"]
        and each["sources"]
        and all(
            has_cap(each["subject"], code_at([Location(**line) for line in source["lines"]]))
            for source in each["sources"]
        )
    ]
    # A finding without a subject is about the whole item, which the collections of its line have made larger.
    lines = {each["line"] for each in capped} - {
        each["line"] for each in growing if each["subject"] and each not in capped
    }
    capped += [each for each in growing if each["line"] in lines]
    return {**advice, "findings": [each for each in advice["findings"] if each not in capped]}


def has_cap(attribute: str, code: str) -> bool:
    code = _RETURNED_SLICE.sub("", code)  # it is shown, and not stored
    name = rf"(get)?{re.escape(attribute)}"
    for variable, value in _ASSIGNMENT.findall(code):
        if re.search(rf"\b({name})\b", value, re.IGNORECASE):
            name += f"|{variable}"
    name = rf"\b({name})\b"
    whole = rf"""{name}(\(\))?["'\])?!]*"""  # as in item["log"] and getLog()
    forms = (
        rf"{whole}({_TAIL}|{_HEAD}|{_REMOVAL})",
        rf"{name}.*([\])]({_TAIL})|\]\)?({_HEAD}))",
        rf"({whole}\.(length|size(\(\))?)|\blen\([^\n<>]*{name}[^\n<>]*\)){_LIMIT}",
    )
    return any(re.search(each, code, re.IGNORECASE) for each in forms)
