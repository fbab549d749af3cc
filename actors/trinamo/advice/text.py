"""Advice as text for a terminal."""

from collections.abc import Iterator
from typing import Any

from trinamo.base.text import printable


def lines_of(advice: dict[str, Any]) -> Iterator[str]:
    """Yield the lines for the result of `conclude`. Those that are not indented begin a finding, or sum up."""
    for finding in advice["findings"]:
        times = f", {finding['times']:,} times" if finding["times"] > 1 else ""
        yield printable(f"{finding['title']} [{finding['rule']}] ({finding['table']}{times})")
        where = " in ".join(filter(None, (finding["line"], finding["test"])))
        for name, text in (
            ("at", where),
            ("seen", finding["evidence"]),
            ("cost", finding["cost"]),
            ("fix", finding["fix"]),
        ):
            if text:
                yield printable(f"  {name + ':':<6}{text}")
        yield ""
    count = len(advice["findings"])
    more = (
        f", and {advice['dropped']:,} occurrences of others that were not kept" if advice["dropped"] else ""
    )
    yield f"{count or 'no'} finding{'' if count == 1 else 's'} in {advice['requests']:,} requests{more}"
