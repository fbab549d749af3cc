"""The one place where an access key becomes a `Caller`, for every port.

Some keys have a principal of their own: those that were issued, and those of `--auth` with a policy.
An issued key is known by its form. So one that was forgotten, by a reset or a restart, is refused, and never taken for a key
without a policy. The same holds for the key of a sandbox that has ended.
"""

import re
from typing import TYPE_CHECKING, Final

import attrs

from trinamo.access.namespaces import SandboxAccounts
from trinamo.gateway.caller import DEFAULT_ACCOUNT, REGION_NAME, Caller
from trinamo.gateway.http.sigv4 import Credentials, Secret
from trinamo.model.requests.errors import ApiError

if TYPE_CHECKING:
    from trinamo.permissions.principals import Principal

ISSUED_PREFIX: Final = "TRINAMOKEY"  # not AWS's AKIA, which scanners for secrets would report
_ISSUED: Final = re.compile(ISSUED_PREFIX + "[A-Z2-7]{10}")
SANDBOX_KEY_PREFIX: Final = "TRINAMOBOX"
NO_SANDBOX: Final = "ended"  # stands for the account of the keys whose sandboxes have ended
_ENDED_MAX: Final = 10_000  # far more than can end during one request or one sweep
_ACCOUNT: Final = re.compile(r"[0-9]{12}")


@attrs.frozen
class AccountSecret(Secret):
    """The secret of a key that is the root of an account which its id does not tell."""

    account: str = attrs.field(kw_only=True)


@attrs.frozen
class PrincipalSecret(Secret):
    """The secret of a key that has a principal."""

    principal: "Principal" = attrs.field(kw_only=True)


class KeyHolder(Caller):
    """A caller whose key has a principal, or had one."""

    key: str
    is_restricted: bool
    in_sandbox: bool


class SandboxCaller(Caller):
    """A caller in a sandbox. Unlike a plain `Caller` it is never cached, since the sandbox may end."""


class Keyring:
    """The keys with principals. `secrets` is changed in place."""

    def __init__(self, sandboxes: SandboxAccounts | None = None) -> None:
        self.secrets: dict[str, PrincipalSecret] = {}
        self.accounts: dict[str, str] = {}
        """The account of each key of `--auth`."""
        self.sandbox_keys: dict[str, AccountSecret] = {}
        self._sandboxes = (sandboxes or SandboxAccounts()).known
        self._ended: dict[str, None] = {}

    def __repr__(self) -> str:
        return f"<Keyring {len(self.secrets)} keys>"

    def add(self, keys: Credentials) -> None:
        """Take the keys of `--auth`."""
        for key, secret in keys.items():
            if isinstance(secret, PrincipalSecret):
                self.secrets[key], self.accounts[key] = secret, secret.principal.account
            else:
                self.accounts[key] = secret.account if isinstance(secret, AccountSecret) else account_in(key)

    def add_sandbox(self, key: str, secret: AccountSecret) -> None:
        self.sandbox_keys[key] = secret
        self._sandboxes.add(secret.account)
        self._ended.pop(secret.account, None)

    def remove_sandbox(self, key: str) -> None:
        self._ended[self.sandbox_keys.pop(key).account] = None
        if len(self._ended) > _ENDED_MAX:
            del self._ended[oldest := next(iter(self._ended))]
            self._sandboxes.discard(oldest)

    def has_ended(self, account: str) -> bool:
        """Whether this was the account of a sandbox."""
        return account == NO_SANDBOX or account in self._ended

    def identify(self, key: str, region: str) -> Caller | None:
        """Return the caller, who is a `KeyHolder` if the key has or had a principal. None if the Region is invalid."""
        if key.startswith(SANDBOX_KEY_PREFIX):
            if (found := self.sandbox_keys.get(key)) is None:
                return SandboxCaller(NO_SANDBOX, region) if REGION_NAME.fullmatch(region) else None
            key = found.account
        caller, secret = caller_of(self.accounts.get(key, key), region), self.secrets.get(key)
        if caller is None:
            return None
        if secret is None and not is_issued(key):
            return SandboxCaller(*caller) if caller.account in self._sandboxes else caller
        holder = KeyHolder(caller.account if secret is None else secret.principal.account, caller.region)
        holder.key, holder.is_restricted = key, secret is None or secret.principal.is_restricted
        holder.in_sandbox = holder.account in self._sandboxes
        return holder


def caller_of(key: str, region: str) -> Caller | None:
    """Return the account and Region for an access key without a principal, None if the Region is invalid.

    A key id of twelve digits is an account. Every other one means the default account.
    """
    if not REGION_NAME.fullmatch(region):
        return None
    return Caller(account_in(key), region)


def initial_account(keys: Credentials) -> str:
    """Return the account of `--init` and of triggers: the default one, unless `aws_account_id` has taken all keys out of it."""
    keyring = Keyring()
    keyring.add(keys)
    if DEFAULT_ACCOUNT in keyring.accounts.values():
        return DEFAULT_ACCOUNT
    return next((each.account for each in keys.values() if isinstance(each, AccountSecret)), DEFAULT_ACCOUNT)


def account_in(key: str) -> str:
    return key if _ACCOUNT.fullmatch(key) else DEFAULT_ACCOUNT


def is_issued(key: str) -> bool:
    return _ISSUED.fullmatch(key) is not None


def ended_sandbox() -> ApiError:
    return ApiError(
        "UnrecognizedClientException",
        "The security token included in the request is invalid. (the sandbox of this key has ended)",
    )


def unknown_key() -> ApiError:
    """The key was issued, and is no longer known."""
    return ApiError(
        "UnrecognizedClientException",
        "The security token included in the request is invalid. (issued keys end with a reset or a restart)",
    )
