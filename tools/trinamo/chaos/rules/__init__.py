"""The rules. Each module here has one `RULE`, and needs no entry anywhere else (CONTRIBUTING.md).

Of its sibling packages it may import `deployment`, `outcomes`, `pages`, `races`, `records` and `selection`.
"""

import importlib
import pkgutil
from typing import Final

from trinamo.chaos.experiments import Rule

RULES: Final[list[Rule]] = [
    importlib.import_module(f"{__name__}.{module.name}").RULE for module in pkgutil.iter_modules(__path__)
]
KINDS: Final = {str(kind): explanation for rule in RULES for kind, explanation in rule.kinds.items()}
