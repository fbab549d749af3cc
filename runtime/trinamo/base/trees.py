"""The type of a parsed JSON object."""

from collections.abc import Mapping
from typing import Any

Tree = dict[str, Any]
ReadOnlyTree = Mapping[str, Any]
