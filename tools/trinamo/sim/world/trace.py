"""The trace of a run: its events in order, folded into one hash.

Two runs of a seed are equal exactly if their traces are. Anything that depends on hashing, addresses or the real clock
shows as a difference.
"""

import hashlib
import zlib
from collections import deque
from typing import TextIO

LINES_KEPT = 200  # enough to see what led to a failure


class Trace:
    """The hash of all events, and the text of the last ones."""

    def __init__(self, written: TextIO | None = None) -> None:
        """All events are written to `written`, one per line, with a checksum of their content."""
        self._written = written
        self._hash = hashlib.blake2b(digest_size=16)
        self.recent: deque[str] = deque(maxlen=LINES_KEPT)
        self.events = 0

    def __repr__(self) -> str:
        return f"<Trace {self.events} events {self.digest()}>"

    def note(self, event: str, content: bytes = b"") -> None:
        """Add an event. `content` is part of the hash, but not of the text."""
        self.events += 1
        self._hash.update(event.encode())
        self._hash.update(b"\x00")
        self._hash.update(len(content).to_bytes(4, "big"))
        self._hash.update(content)
        self.recent.append(event)
        if self._written is not None:
            checksum = f" #{zlib.crc32(content):08x}" if content else ""
            self._written.write(f"{event}{checksum}\n")

    def digest(self) -> str:
        """Return the hash of all events so far."""
        return self._hash.hexdigest()
