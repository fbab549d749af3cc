"""Chooses the name under which a statement sees a caller, because templates use stand-ins for parts of a role's ARN.

1. A role with an `alias` has two names.
2. If a cluster has one account, a template's policies have it in place of the default account. So a caller of the default
   account also has its names there.
"""

from trinamo.model.requests.arns import DEFAULT_ACCOUNT
from trinamo.permissions.conditions import Condition
from trinamo.permissions.policies import Statement
from trinamo.permissions.principals import Principal


def as_seen_by(statement: Statement, caller: Principal, only_account: str | None) -> list[Principal]:
    """Return the forms of the caller. The statement applies if it applies to one of them."""
    forms = [caller] if caller.alias is None else [caller, caller.under_alias()]
    moved: list[Principal] = []
    if only_account and only_account != caller.account == DEFAULT_ACCOUNT:
        moved = [each.in_account(only_account) for each in forms]
    if caller.alias is None and not moved:
        return forms
    named = _named_callers(statement)
    for form in (*forms, *moved):
        if form.arn in named or form.signer in named:
            return [form]
    # The caller may also be meant as an outsider. So it gets the account's Denies, but not its Allows.
    if moved and statement.denies and any(only_account in each.split(":") for each in named):
        return [caller, moved[0]]
    return [caller]


def _named_callers(statement: Statement) -> set[str]:
    named = set(statement.principals or ())
    for each in statement.conditions:
        if isinstance(each, Condition) and each.key.lower() in ("aws:principalarn", "aws:principalaccount"):
            named.update(text.written for text in each.wanted)
    return named
