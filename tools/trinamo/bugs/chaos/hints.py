"""English words that lower a finding to advice, whose report then says so. No word confirms a finding or hides one."""

import re
from collections.abc import Collection
from typing import Final

VERSION: Final = frozenset({"version", "revision", "etag", "rev", "ver"})
"""An attribute with such a name may skip a number without harm."""
GENERATION: Final = frozenset({"generation", "epoch", "fence", "fencing"})
"""A number with such a name only has to grow. The word must end the name, since `generation_count` may be billed."""
TRY_AGAIN: Final = frozenset(
    {
        "again",
        "busy",
        "concurrent",
        "concurrently",
        "concurrency",
        "conflict",
        "contention",
        "retry",
        "unavailable",
    }
)
"""An error with such a word may tell its caller to try again."""
DELETED: Final = frozenset(
    {"deleted", "removed", "archived", "trashed", "tombstone", "inactive", "deactivated"}
)
"""A write that sets such an attribute or value may be a soft delete."""
NOT_FOUND: Final = frozenset({"found", "exist", "missing", "gone", "deleted"})
"""An error such as ItemNotFound or DoesNotExist may follow a soft delete."""
LOCK: Final = frozenset({"lock", "locks", "lease", "leases", "mutex", "semaphore"})
"""A conditional write of a fixture or a library with such a word may take a lock."""
ACQUIRE: Final = frozenset({"acquire"})
"""A function with such a word may take a lock that it never releases."""
TAKE_LOCK: Final = LOCK | ACQUIRE | {"locked"}
"""A function or a state with such a word may take a lock, if a later write releases it."""
RELEASE: Final = frozenset({"release", "unlock"})
"""A function with such a word may release a lock."""

_SUFFIXES: Final = frozenset({"token", "id", "number"})
_WORD: Final = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])")


def mentions(text: str, words: Collection[str]) -> bool:
    """Whether a text or an identifier has one of the words as a whole word."""
    return any(word.lower() in words for word in _WORD.findall(text))


def is_named(identifier: str, words: Collection[str]) -> bool:
    """Whether an identifier ends with one of the words, apart from a suffix as in `fencing_token`."""
    parts = [word for word in map(str.lower, _WORD.findall(identifier)) if word not in _SUFFIXES]
    return bool(parts) and parts[-1] in words


def lowered_by(name: str, meaning: str) -> str:
    """Return the sentence with which a report admits that a name has decided its level."""
    return f"This is advice because the name {name} suggests {meaning}"
