"""When the tests of this process began. The plugin imports this file at once, since a project may start its own servers early."""

import time
from typing import Final

BEGAN_MS: Final = time.time_ns() // 1_000_000
