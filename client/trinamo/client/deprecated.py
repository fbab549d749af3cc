"""The deprecated names of the client (docs/reference/upgrading.md). `trinamo.client` adds them when it is imported.

Those of environments are in `trinamo.client.environment`, since the client reads them from objects of users.
"""

from trinamo.base.aliases import alias_attribute, alias_parameters
from trinamo.client.retries import Attempts, Policy


def add_deprecated_names() -> None:
    """Add the old names. Type checkers do not see them, and so point at what should be changed."""
    alias_parameters(Policy, "pause", dice="rng")
    alias_parameters(Attempts, "failed", dice="rng")
    alias_parameters(Attempts, "__init__", doubt="uncertain")
    alias_attribute(Attempts, "doubt", "uncertain")
