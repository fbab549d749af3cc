"""Limits on statements, each with its source."""

from typing import Final

STATEMENT_LENGTH_MAX: Final = 8192  # API model: characters of a statement
NEXT_TOKEN_LENGTH_MAX: Final = 32_768  # API model: characters
NESTING_MAX: Final = 64
"""Ours, since each level takes frames of the interpreter's stack; attribute values have at most 32 levels."""
INDEX_DIGITS_MAX: Final = 9  # ours: of a list index; no list in 400 KB has that many elements
BRANCHES_MAX: Final = 50  # DynamoDB: key ranges of one SELECT
PAGE_BRANCHES_MAX: Final = 10  # DynamoDB: key ranges that one page reads, with or without items
