"""Tells DynamoDB's messages for invalid writes from those of other engines.

The client corrects a write that was rejected for a NULL in an index key. After an unfamiliar message, it needs
DescribeTable to find that cause. A familiar message saves that request, which a program's policy may not allow.

If DescribeTable fails or changes nothing, the client raises the write's error. Three other places read a message:

    a rejected page token (`results`)             with another wording, the `ValidationError` is not also a `ValueError`
    a quota in `LimitExceededException`           the client takes it for a rate, retries, and then raises the error
    a missing table (`errors`)                    only a hint in the traceback differs

`trinamo copy` and `--upstream` decide by an error's code.
"""

import re
from typing import Final

_FAMILIAR: Final = re.compile(
    r"One or more parameter values|\d+ validation errors? detected|Invalid \w*Expression|Item size|Nesting Levels"
    r"|The provided (key|expression)|Provided list of item keys|Transaction (request|payload)|An operand in"
    r"|The document path|Number (over|under)flow|Attempting to store|(Value provided in )?ExpressionAttribute"
    r"|Empty attribute name|Attribute name is too large|Supplied AttributeValue"
)


def is_familiar(message: str) -> bool:
    """Return whether DynamoDB words a `ValidationError` in this way."""
    return _FAMILIAR.match(message) is not None
