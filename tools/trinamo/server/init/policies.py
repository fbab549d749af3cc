"""Completes the policies of a template, which is read before its account and the labels of its streams are known."""

import re
from typing import Final

from trinamo.gateway.caller import DEFAULT_ACCOUNT

# Only a whole value or a field of an ARN counts, because a table's name keeps the placeholder.
_ACCOUNT: Final = re.compile(f'(?<=[:"]){DEFAULT_ACCOUNT}(?=[:"])')


def deployed_policy(text: str, account: str) -> str:
    """Return the JSON of a table's, stream's or role's policy as it is in an account."""
    return _ACCOUNT.sub(lambda _: account, text).replace('/stream/latest"', '/stream/*"')
