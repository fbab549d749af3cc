"""The columns of the table in `cases.py`."""

from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass

CORRECT = "nothing"
SAME, ADVICE, UNKNOWN = "same", "advice", "unknown"
RANDOM, REFUSED = object(), object()
OWNER = object()
"""In a seed item, this stands for the partition key of the case."""


@dataclass(frozen=True)
class Case:
    """One test. Every call gets the partition key of the case as its first argument."""

    function: str
    """The Python name, or `Class.method`. JavaScript has it in camel case."""
    verdict: str
    """`KIND` is a confirmed finding, `KIND?` is advice, and CORRECT is no finding."""
    seed: Sequence[dict] = ()
    """Items that the test puts into `table`. The default sort key is "-"."""
    arguments: Sequence = ()
    _: KW_ONLY
    before: Sequence[tuple] = ()
    """Earlier calls: each is a function of the same family, and its arguments."""
    returns: object = None
    """The undisturbed result, RANDOM if it varies, or REFUSED if the call raises that error."""
    also: str = ""
    """Another kind that the function really has. Chaos may report it or not."""
    command: str = SAME
    """The verdict of the unit `command`, which sees no results: SAME, ADVICE or UNKNOWN. Correct code may get advice there."""
    table: str = "shop"

    @property
    def name(self):
        return self.function.rpartition(".")[2]


def camel_case(name):
    first, *others = name.split("_")
    return first + "".join(map(str.capitalize, others))
