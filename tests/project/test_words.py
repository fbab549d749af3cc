"""The project uses the established terms of its field. These words had to be learned before the code could be read."""

import re
import subprocess
from pathlib import Path
from typing import Final

import pytest

ROOT: Final = Path(__file__).resolve().parents[2]
TERMS: Final = {
    "dice": "rng, random numbers",
    "weather": "network faults",
    "door": "listener, port",
    "desk": "dispatcher",
    "overlay": "pending view",
    "sweeper": "TTL worker",
    "tally": "count",
    "conversation": "worker",
    "whoever": "the client, the node: name it",
    "surely": "certainly",
}
"""Words that are not used here, and what to write."""
EXEMPT: Final = {
    "client/trinamo/client/environment.py",  # `Environment.dice` still works
    "client/trinamo/client/deprecated.py",
    "tools/trinamo/testing/deprecated.py",
    "docs/deprecations.md",
    "tests/testing/test_deprecated.py",
    "tests/client/test_retries.py",
    "tests/dynamodb/fuzz_requests.py",  # texts of users
    "tools/trinamo/bench/payload.py",
    "tests/project/test_words.py",
}
WORDS: Final = re.compile(rf"\b({'|'.join(TERMS)})s?\b", re.IGNORECASE)


def unusual_words(name: str, text: str) -> list[str]:
    """Return the places with words that have a better one."""
    return [
        f"{name}:{number}: {match[0]!r} is {TERMS[match[1].lower()]}"
        for number, line in enumerate(text.splitlines(), 1)
        for match in WORDS.finditer(line)
    ]


def test_code_and_pages_use_established_terms() -> None:
    listed = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.py", "*.md"],
        cwd=ROOT, check=True, capture_output=True, text=True,
    ).stdout.splitlines()  # fmt: skip
    names = [name for name in listed if name not in EXEMPT and (ROOT / name).is_file()]
    assert len(names) > 100
    assert [place for name in names for place in unusual_words(name, (ROOT / name).read_text())] == []


@pytest.mark.parametrize("text", ["x = 1  # draws from the dice", "Doors are open."])
def test_an_unusual_word_is_reported(text: str) -> None:
    assert len(unusual_words("x.py", text)) == 1


def test_parts_of_other_words_are_not_reported() -> None:
    assert unusual_words("x.py", "an indoor vendor's doorway") == []
