"""The limits of Ion. They are checked before the library sees a record, because it builds each record as a whole, in C."""

from typing import Final

from trinamo.model.requests.limits import ITEM_SIZE_MAX

VALUES_MAX: Final = ITEM_SIZE_MAX + 1_000  # each value takes at least one byte of an item
DEPTH_MAX: Final = 100  # an item has 32 levels
NUMBER_SIZE_MAX: Final = 500  # DynamoDB's longest number has 170 characters; the library needs quadratic time
EXPANDED_MAX: Final = 16 << 20
SYMBOLS_MAX: Final = 1_000_000
SYMBOL_BYTES_MAX: Final = 64 << 20


class BadIon(ValueError):
    """A record is beyond a limit, or cannot be given to the library."""


class Expansion:
    """Counts the current record and the symbol tables. Any annotated value at the top level counts as a symbol table."""

    def __init__(self) -> None:
        self._values = self._references = 0
        self.forget_symbols()

    def forget_symbols(self) -> None:
        self._symbols = self._symbol_bytes = self._longest = 0

    def begin_record(self) -> None:
        self._values = self._references = 0

    def add_value(self, depth: int) -> None:
        self._values += 1
        if self._values > VALUES_MAX:
            raise BadIon(f"it has more than {VALUES_MAX:,} values")
        if depth > DEPTH_MAX:
            raise BadIon("it is nested too deeply")

    def add_references(self, count: int) -> None:
        """Count uses of symbols. The library copies the text for each use, so each counts as the longest symbol."""
        self._references += count
        if self._references * self._longest > EXPANDED_MAX:
            raise BadIon(f"its symbols may expand to more than {EXPANDED_MAX >> 20} MB")

    def add_symbol(self, size: int) -> None:
        self._symbols += 1
        self._symbol_bytes += size
        self._longest = max(self._longest, size)
        if self._symbols > SYMBOLS_MAX or self._symbol_bytes > SYMBOL_BYTES_MAX:
            raise BadIon(
                f"more than {SYMBOLS_MAX:,} symbols or {SYMBOL_BYTES_MAX >> 20} MB of them precede it"
            )


def check_number(size: int) -> None:
    if size > NUMBER_SIZE_MAX:
        raise BadIon(f"it has a number of more than {NUMBER_SIZE_MAX} bytes")
