"""Finds the handler that hides the error of a request, in any language with exceptions. Blocks are found by their indentation.

A run has already shown that the error is hidden. So this module only chooses the line to fix, and never changes a verdict.
If it recognizes no handler, the finding stays at its request.
"""

import builtins
import re
from collections.abc import Iterable, Iterator, Sequence
from enum import Enum, auto
from itertools import takewhile
from typing import Final

import attrs

from trinamo.bugs.sources.accepts import statement

CONFLICT: Final = "transaction_conflict"
OWN_TYPES: Final = {"swallowed_error": "InternalServer", "throttle": "Throughput|Throttl", CONFLICT: "Cancel"}
"""For each kind of finding with a hidden error, a pattern for the name of that error's class."""

_GENERAL_TYPE: Final = re.compile(
    r"(Base|Runtime|Sdk|AwsService)?Exception|Throwable|(Client|BotoCore|Service)Error|[DP]ynamo(D[Bb])?\w*"
    r"|(Get|Put|Update|Delete|Query|Scan|TransactGet|TransactWrite)Error"  # of PynamoDB
)
"""The classes that are general enough to catch any error of a request."""
_TRY: Final = re.compile(r"\s*try\b")
_LOOP: Final = re.compile(r"\s*(for|while|do)\b")
_IF: Final = re.compile(r"\s*if\b")
_EXIT: Final = re.compile(r"(^|[:;){])\s*(return|break)\b", re.MULTILINE)
_ASSIGNED: Final = re.compile(r"(\w+) = ")
_COLLECTED: Final = re.compile(r"(\w+)(?:\.(?:append|add|push|set)\(|(?:\[.*\])? \+?= |\+\+)")
"""A variable that gets a value, an element or a higher count."""
_CLAUSE: Final = re.compile(r"\s*(\}\s*)?(except|catch)\b")
_SUPPRESS: Final = re.compile(r"\s*(async )?with .*\bsuppress\(([^)]*)")
_INLINE: Final = re.compile(r"\.catch\(|\.allSettled\(|\btry\b.*\bcatch\b|\breturn_exceptions=True")
"""A handler within the statement itself."""
_TYPES: Final = re.compile(r"except\b\*?([^:]*?)(?: as \w+)?:|catch *\((?:final )?([\w.| ]+) \w+\)")
"""The classes that a clause catches, in Python (group 1) or in Java (group 2)."""
_RETHROW: Final = re.compile(r"\b(raise|throw)( +[a-z_]\w*)? *(;|\}|$)|\breject\(\w+\)", re.MULTILINE)
"""Raises the caught error again: a bare `raise`, or one with a variable."""
_RAISED: Final = re.compile(r"\b(?:raise|throw)\s+(?:new\s+)?(?:\w+\.)*(\w+)(.*)", re.DOTALL)
"""Raises a new error. The groups are its class and the remaining text."""
_BOUND_NAME: Final = re.compile(r"\bas (\w+):|catch *\((?:async )?\(?(?:[\w.| ]+ )?(\w+)\s*[):=]")
"""The variable that holds the caught error."""
_MEANS_FAILURE: Final = re.compile(
    r"^(Error|Exception)$|Runtime|Internal|Unavailable|Service|Stor(e|age)|Data[Bb]ase|^D[Bb]|Dynamo|Repo|Persist"
)
"""The names of classes that tell the caller of a failure of the system, and not of a mistake of its own."""
_BARE_CALL: Final = re.compile(r"\s*(void +)?[\w.$#]+\(.*\);\s*", re.DOTALL)
_KEEPS_PROMISE: Final = re.compile(r"\b(await|yield)\b|\.(catch|push|add|set)\(")
_DELEGATES: Final = re.compile(r"(\b|_)(re)?(raise|throw|handle)\w+\(")
"""A call of a function that may raise the error, judged by its name."""


@attrs.frozen
class Handler:
    """`index` is its first line. It has no `types` if it catches everything."""

    index: int
    text: str
    types: Sequence[str] = ()
    is_in_loop: bool = False
    skips_item: bool = False
    """Whether its loop goes on to the next item, and neither retries nor raises an error for that item later."""


class Handling(Enum):
    """What a handler does with the error."""

    RETHROWS = auto()
    """`if code != "ConditionalCheckFailedException": raise`"""
    MAY_PASS_ON = auto()
    """`raise Failed from error`, `raise StoreError`, `handle_error(error)`, or `sleep(1)` in a loop of retries."""
    HIDES = auto()
    """`return 0`, or `raise NameIsTaken()`."""


def hiding_handler[T](
    kind: str, frames: Iterable[tuple[T, Iterable[Sequence[Handler]]]], *, any_loop_retries: bool = False
) -> tuple[T, Handler] | None:
    """Follow an error from its request outward, and return the first handler that hides it, with its frame.

    Each frame has its `try` statements, the innermost first. If no handler clearly hides the error, return the first one
    that may have passed it on. With `any_loop_retries`, return the handler that was named up to version 0.16.
    """
    suspect: tuple[T, Handler] | None = None
    for frame, statements in frames:
        for handlers in statements:
            fitting = (each for each in handlers if _catches(each, kind, may_be_wrapped=suspect is not None))
            if (handler := next(fitting, None)) is None:
                continue
            outcome = _outcome_of(handler, kind, any_loop_retries=any_loop_retries)
            if outcome is Handling.HIDES:
                return frame, handler
            if outcome is Handling.MAY_PASS_ON and suspect is None:
                suspect = frame, handler
    return suspect


def _catches(handler: Handler, kind: str, *, may_be_wrapped: bool) -> bool:
    """Whether a handler catches the error of a `kind`.

    If an inner handler has perhaps raised another error in its place, it `may_be_wrapped`. Then RuntimeError and any
    class that is not built in fit too.
    """

    def fits(name: str) -> bool:
        if _GENERAL_TYPE.fullmatch(name) or re.search(OWN_TYPES[kind], name):
            return True
        return may_be_wrapped and (name == "RuntimeError" or not hasattr(builtins, name))

    return not handler.types or any(map(fits, handler.types))


def _outcome_of(handler: Handler, kind: str, *, any_loop_retries: bool) -> Handling:
    """Guess from its text what a handler does with the error."""
    text = handler.text
    if _RETHROW.search(text):
        # `if code == "TransactionCanceledException": return False` takes every conflict, and raises only other errors.
        takes_conflicts = kind == CONFLICT and "TransactionCancel" in text.partition("\n")[2]
        return Handling.HIDES if takes_conflicts else Handling.RETHROWS
    if raised := _RAISED.search(text):
        bound = _BOUND_NAME.search(text)
        keeps_error = bound is not None and (bound[1] or bound[2]) in _names(raised[2].replace(".", " "))
        return Handling.MAY_PASS_ON if keeps_error or _MEANS_FAILURE.search(raised[1]) else Handling.HIDES
    is_in_retry_loop = handler.is_in_loop and (any_loop_retries or not handler.skips_item)
    may_retry = is_in_retry_loop and not re.search(r"\breturn\b", text)
    return Handling.MAY_PASS_ON if may_retry or _DELEGATES.search(text) else Handling.HIDES


def statements_around(code: Sequence[str], index: int, blocks: Sequence[int]) -> Iterator[list[Handler]]:
    """Yield the handlers of each `try` around a line. `blocks` are the lines that open its blocks, the innermost first."""
    lines = statement(code, index)
    for each in lines:
        if found := _INLINE.search(code[each]):
            yield [Handler(each, "\n".join([code[each][found.start() :], *code[each + 1 : lines.stop]]))]
    for position, block in enumerate(blocks):
        if found := _SUPPRESS.match(code[block]):
            yield [Handler(block, "", _names(found[2]))]
        elif _TRY.match(code[block]):
            handlers = list(_clauses(code, block))
            if not handlers or index >= handlers[0].index:  # a line of a handler is not guarded
                continue
            outer = blocks[position + 1 :]
            if outer and _LOOP.match(code[outer[0]]):
                may_retry = _may_retry(code, outer[0], lines.start, handlers)
                rest = _after_loop(code, outer[0], indent_of(code[outer[-1]]))
                handlers = [
                    attrs.evolve(each, is_in_loop=True, skips_item=not (may_retry or _is_raised(each, rest)))
                    for each in handlers
                ]
            yield handlers


def _may_retry(code: Sequence[str], loop: int, request: int, handlers: Sequence[Handler]) -> bool:
    """Whether a loop may end when its request succeeds. A loop over items goes on.

    A `for` ends by `return` or `break`, or by a variable that the next turn tests. Any call can change what a `while` tests.
    """
    if not code[loop].lstrip().startswith("for"):
        return True
    after_handlers = handlers[-1].index + handlers[-1].text.count("\n") + 1
    on_success = [*code[request : handlers[0].index], *code[after_handlers : _end_of_block(code, loop)]]
    if _EXIT.search("\n".join(on_success)):
        return True
    # The conditions are the middle part of `for (a; b; c)`, and those before the request.
    conditions = [*code[loop].split(";")[1:2], *(each for each in code[loop:request] if _IF.match(each))]
    assigned = {name for each in on_success for name in _ASSIGNED.findall(each)}
    return not assigned.isdisjoint(re.findall(r"\w+", " ".join(conditions)))


def _after_loop(code: Sequence[str], loop: int, function_indent: int) -> str:
    """Return the rest of a loop's function, whose statements have the `function_indent`."""
    later = code[_end_of_block(code, loop) :]
    return "\n".join(takewhile(lambda each: not each.strip() or indent_of(each) >= function_indent, later))


def _is_raised(handler: Handler, rest: str) -> bool:
    """Whether a handler collects failures, for which the `rest` of its function may raise an error."""
    collected = set(_COLLECTED.findall(handler.text))
    return bool(_RAISED.search(rest)) and not collected.isdisjoint(re.findall(r"\w+", rest))


def drops_promise(code: Sequence[str], index: int) -> bool:
    """Whether a statement of JavaScript does not wait for its call, as in `client.send(command);`. No `try` gets its error."""
    text = "\n".join(code[each] for each in statement(code, index))
    return bool(_BARE_CALL.fullmatch(text)) and not _KEEPS_PROMISE.search(text)


def _clauses(code: Sequence[str], start: int) -> Iterator[Handler]:
    """Yield the `except` or `catch` clauses of the `try` at the index `start`."""
    index = _end_of_block(code, start)
    while index < len(code) and indent_of(code[index]) == indent_of(code[start]):
        if _CLAUSE.match(code[index]):
            end = _end_of_block(code, index)
            text = "\n".join(code[index:end])
            types = _TYPES.match(text.lstrip(" \t}"))
            yield Handler(index, text, _names(types[1] or types[2] or "") if types else ())
            index = end
        elif code[index].strip() == "}":  # `catch` may begin the next line
            index += 1
        else:
            return


def _end_of_block(code: Sequence[str], start: int) -> int:
    def is_inside(line: str) -> bool:
        continues_header = line.lstrip().startswith((")", "{"))
        return not line.strip() or continues_header or indent_of(line) > indent_of(code[start])

    return next((each for each in range(start + 1, len(code)) if not is_inside(code[each])), len(code))


def _names(types: str) -> list[str]:
    """Return the class names without their modules."""
    return re.findall(r"\b(\w+)\b(?!\.)", types)


def indent_of(line: str) -> int:
    return len(line) - len(line.lstrip())
