"""What the present thread or task is working on.

The sensors of side effects read these variables, to tell whose work a socket or a file belongs to. They have their own module
because it does not need pytest.
"""

from contextvars import ContextVar
from typing import Any, Final

READS: Final = ("Get", "BatchGet", "AdminGet", "List", "AdminList", "Describe", "Head", "Search", "Select")
"""The prefixes of the read-only operations of other AWS services. They tell whether `other_aws_operation` changes anything."""

current_caller: ContextVar[Any] = ContextVar("current_caller", default=None)
"""In the threads of a repeat, the `RepeatCaller`, which is the object that makes that repeat. It is None in all other code."""

other_aws_operation: ContextVar[str | None] = ContextVar("other_aws_operation", default=None)
"""The operation that botocore is sending to another service than DynamoDB."""
