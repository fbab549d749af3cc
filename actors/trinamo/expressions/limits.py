"""Limits on expressions, each with its source."""

from typing import Final

SIZE_MAX: Final = 4096  # DynamoDB: bytes of one expression
OPERATORS_MAX: Final = 300  # DynamoDB: operators and functions of one expression
CANDIDATES_MAX: Final = 100  # DynamoDB: operands of one IN
LEGACY_ENTRIES_MAX: Final = 1000  # ours: attributes, or values to compare with, of one legacy parameter
FILTER_CANDIDATES_MAX: Final = 30_000  # ours: operands of IN in a legacy filter; DynamoDB accepts 27,500
PLACEHOLDER_SIZE_MAX: Final = 255  # DynamoDB: bytes of `#name` or `:value`
PLACEHOLDERS_MAX: Final = 10_000  # ours: names, or values, of one request; no expression has room for more
PLACEHOLDERS_SIZE_MAX: Final = 2 * 1024 * 1024  # DynamoDB: 2 MB of names and values of one request
CACHED_NAMES_SIZE_MAX: Final = 4096  # ours: characters of the attribute names of a cached plan
