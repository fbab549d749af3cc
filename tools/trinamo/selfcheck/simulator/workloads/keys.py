"""The keys that clients use. A key is replaced after too many writes of unknown outcome."""

from typing import Final

import attrs

UNKNOWN_MAX: Final = 3


@attrs.define(eq=False)
class Keys:
    """A few keys in use. A key with `UNKNOWN_MAX` writes of unknown outcome is replaced."""

    _prefix: str
    _count: int
    used: list[str] = attrs.field(init=False)
    """Those in use."""
    all_used: list[str] = attrs.field(init=False)
    """All keys that were ever in use."""
    _unknown: dict[str, int] = attrs.field(init=False, factory=dict)
    _retired: int = attrs.field(init=False, default=0)

    def __attrs_post_init__(self) -> None:
        self.used = [f"{self._prefix}{number}" for number in range(self._count)]
        self.all_used = list(self.used)

    def on_unknown_outcome(self, key: str) -> None:
        """Count a write of unknown outcome."""
        count = self._unknown[key] = self._unknown.get(key, 0) + 1
        if count >= UNKNOWN_MAX:
            self.retire(key)

    def retire(self, key: str) -> None:
        """Use another key in the place of this one."""
        if key in self.used:
            self._retired += 1
            name = f"{key.partition('.')[0]}.{self._retired}"
            self.used[self.used.index(key)] = name
            self.all_used.append(name)
