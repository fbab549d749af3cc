"""The rules. Each module here has one `RULE`, and needs no entry anywhere else (CONTRIBUTING.md).

`trinamo.bugs.chaos` has the example: `deposit` sends a GetItem and then a PutItem. Most rules treat such a call in two steps:

1. `checks(call)` looks at the requests of the usual run, `call.usual`, and yields a `Check` for each one that is worth
   testing. stale_read.py yields one for the GetItem. A check may have a *situation*: what else decides its outcome, such
   as the call's path. Another call gets the same check again if its situation is new.
2. The check's *experiment* asks for runs with `yield from call.run(plan)`, and for the differences from the usual run with
   `yield from call.compare(plan)`. Here the GetItem misses the latest write, and `deposit` stores another balance. The
   experiment returns a `Verdict`, or None if the code is correct. Its docstring often shows code that has the bug.

The rules share these terms:

* A rule *knows results* if the adapter reports what the call returns. If only whole tests can run again, it sees just the
  requests, the items and whether the test has passed.
* A difference is *told* if it is in the result or in a *message*, which is a request to another AWS service.
* *Noise* is what differs between control runs, such as random IDs and times.
* `records` defines a part of a request.
* A *range* is the items that a Query or a Scan covers. A *filler* is an item that chaos makes up for a range.
* In a race, caller B runs during a *pause* of caller A. That is the *raced* run. In a *serial* run, one caller runs after
  the other. B is the same call, a *partner*, or a *rival*. A partner is another call of the tests. It is *replayed* if only
  its recorded requests can be sent. A rival is one made-up write of the item that A has read.

Of its sibling packages it may import `deployment`, `outcomes`, `pages`, `races`, `records` and `selection`.
"""

import importlib
import pkgutil
from typing import Final

from trinamo.bugs.chaos.experiments import Rule

RULES: Final[list[Rule]] = [
    importlib.import_module(f"{__name__}.{module.name}").RULE for module in pkgutil.iter_modules(__path__)
]
KINDS: Final = {str(kind): explanation for rule in RULES for kind, explanation in rule.kinds.items()}
