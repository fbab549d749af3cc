"""Turns a verdict into a finding, with the request, the steps of a race and the two outcomes."""

import json
import re
from collections.abc import Collection, Iterator, Mapping
from itertools import groupby
from typing import Any, Final

import attrs

from trinamo.access.accesses import Access
from trinamo.access.expression_form import quoted
from trinamo.bugs.chaos.experiments import ExaminedCall, Verdict
from trinamo.bugs.chaos.kinds import GROWING_ITEM, Explanation
from trinamo.bugs.chaos.outcomes.contrasts import contrasted
from trinamo.bugs.chaos.records.facts import shortened, untyped
from trinamo.bugs.chaos.records.runs import Request, Run
from trinamo.bugs.findings.model import Finding, Step, comment_sign
from trinamo.expressions import parse_update, print_tree
from trinamo.expressions.syntax import UpdateTree

REQUEST_LENGTH_MAX: Final = 260
STEPS_MAX: Final = 8  # of one caller in a row

_EARLIER_IDS: Final = {GROWING_ITEM: "growing-item", "never_expires": "never-expires"}
"""Baselines and SARIF know these kinds by the adviser's ids."""
_NOISE: Final = ("ClientRequestToken", "ReturnConsumedCapacity")
"""The members of a request that a finding does not show."""
_CONSTANTS: Final = {"None": "null", "True": "true", "False": "false"}
_UPDATE: Final = re.compile(r'"UpdateExpression": "([^"]*)"')
_TOKEN: Final = re.compile(r"""'(?:[^'\\]|\\.)*'?|"(?:[^"\\]|\\.)*"?|raises .*|[\w.-]+""", re.DOTALL)
"""A string, which may have been cut off, an error with its message, or a word."""


def finding_of(call: ExaminedCall, kind: str, explanation: Explanation, verdict: Verdict) -> Finding:
    """Return the finding for a verdict. Most fields are copied, and `Finding` documents them.

    `verdict.compared` has the expected run and the actual run. If the actual run has a caller B, the finding lists
    the steps of both callers.
    """
    request, compared = verdict.request, verdict.compared
    lines = request.sender.lines
    origin = verdict.origin.sender.lines if verdict.origin else ()
    # The other lines that take part in the bug are kept in order, without duplicates.
    related = dict.fromkeys((*origin, *(line for each in verdict.related for line in each.lines)))
    expected, actual = contrasted(*compared, call.noise) if compared else ((), ())
    steps = tuple(_steps(compared[1])) if compared and compared[1].of("B") else ()
    if lines and not lines[0].path.endswith(".py"):
        expected, actual = (tuple(map(_with_json_constants, each)) for each in (expected, actual))
        steps = tuple(attrs.evolve(each, text=_with_json_constants(each.text)) for each in steps)
    why, fix = explanation.why_and_fix(request.operation)
    return Finding(
        str(kind),
        verdict.confirmed,
        title=f"The outcome {'is' if verdict.confirmed else 'may be'} wrong when {explanation.event}",
        evidence=verdict.text,
        why=why,
        fix=fix,
        lines=lines,
        lacks_trigger=verdict.lacks_trigger,
        origin=origin,
        last_read=verdict.last_read.sender.lines if verdict.last_read else (),
        earlier_lines=first.sender.lines if (first := verdict.first_write) and first is not request else (),
        related=tuple(each for each in related if not each.in_test and each not in lines),
        request=_shown(request) if request.parameters else "",
        updates=_updates(request),
        steps=steps,
        expected=expected,
        actual=actual,
        table=request.accesses[0].name if request.accesses else "",
        test=call.subject.test,
        other_tests=sorted({each.sender.test for each in compared[1].of("B")} - {call.subject.test, ""})
        if compared
        else (),
        rule=_EARLIER_IDS.get(kind, ""),
        accept=f"{comment_sign(lines[0].path)} chaos: accept {kind}" if lines else "",
    )


def _with_json_constants(text: str) -> str:
    """Write Python's None, True and False as in JSON, for code in other languages. Strings and error messages stay."""
    return _TOKEN.sub(lambda found: _CONSTANTS.get(found[0], found[0]), text)


def _shown(request: Request) -> str:
    members = {name: value for name, value in request.parameters.items() if name not in _NOISE}
    text = json.dumps(members, ensure_ascii=False)
    return f"{request.operation} {text[:REQUEST_LENGTH_MAX]}{'...' * (len(text) > REQUEST_LENGTH_MAX)}"


def _updates(request: Request) -> tuple[str, ...]:
    """Return the update expressions of a request. It may be invalid, so its structure is not relied on."""
    return tuple(sorted(set(_UPDATE.findall(json.dumps(request.parameters, ensure_ascii=False)))))


def _steps(run: Run) -> Iterator[Step]:
    """Yield the steps of a race in their order: the requests of both callers, and each result after its caller's last
    request."""
    changed = {name for each in run.requests for name in _changed_in_existing_items(each)}
    for caller, group in groupby(run.requests, lambda each: each.address.caller):
        requests = list(group)
        for sent in requests[:STEPS_MAX]:
            text = summary_of(sent)
            text = shortened(text if text == shortened(text) else summary_of(sent, changed))
            yield Step(caller, f"{sent.operation} {text}", next(iter(sent.sender.lines), None))
        result = run.results.get(caller)
        # `passed` is set if only the outcome of a whole test is known, which is no step of a caller.
        if result is not None and result.passed is None and requests[-1] is run.of(caller)[-1]:
            yield Step(caller, shortened(result.text))


def _changed_in_existing_items(request: Request) -> Iterator[str]:
    for before, after in request.changes.values():
        old, new = before.item or {}, after.item or {}
        yield from (name for name in {**old, **new} if old and new and old.get(name) != new.get(name))


def summary_of(request: Request, wanted: Collection[str] = ()) -> str:
    """Say in a few words what a request has read or written. Of an item with `wanted` attributes, the others are left out."""
    if request.error:
        return f"fails with {request.error.code}"
    if writes := [part for part in request.accesses if part.writes]:
        return "; ".join(_write_text(request, each, wanted) for each in writes)
    if request.parameters.get("Select") == "COUNT":
        return f"counts {len(request.found)} items"
    return f"reads {', '.join(_item_text(request, item, wanted) for item in request.found) or 'no item'}"


def _item_text(request: Request, item: Mapping[str, Any], wanted: Collection[str]) -> str:
    """Return an item as text. The key comes first, because the end of a long item is cut off."""
    key = request.schema.key if request.schema else ()
    names = [name for name in item if name in wanted] or item
    shown = untyped({name: item[name] for name in (*key, *names) if name in item})
    return str(shown) if len(shown) == len(item) else f"{str(shown)[:-1]}, ...}}"


def _write_text(request: Request, part: Access, wanted: Collection[str]) -> str:
    """Return a write as text. An update expression is shown with its names and values filled in."""
    members, text = part.as_sent.members, quoted(part, "UpdateExpression")
    if wanted and members.get("UpdateExpression"):
        names, actions = members.get("ExpressionAttributeNames") or {}, parse_update(text).actions
        kept = tuple(
            each for each in actions if names.get(each.path.elements[0], each.path.elements[0]) in wanted
        )
        text = f"{print_tree(UpdateTree(kept))} ..." if 0 < len(kept) < len(actions) else text
    values = {
        name: repr(each) for name, each in untyped(members.get("ExpressionAttributeValues") or {}).items()
    }
    # The reverse order replaces `:v10` before `:v1`.
    for name, value in sorted(
        (values | (members.get("ExpressionAttributeNames") or {})).items(), reverse=True
    ):
        text = text.replace(name, value)
    return f"{part.action.lower()}s {_item_text(request, part.attributes or {}, wanted)} {text}".strip()
