"""Who sends a request: a role, a user or the root of an account, with its policies and the values of its condition keys."""

import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

import attrs
import orjson

from trinamo.base import frozen
from trinamo.permissions.condition_keys import Origin, origin_of
from trinamo.permissions.conditions import texts_of
from trinamo.permissions.errors import BadPolicy, Undecided
from trinamo.permissions.policies import Policy, read_policy

MEMBERS: Final = ("policy", "boundary", "context", "principal", "account", "alias")
SIZE_MAX: Final = 80 * 1024  # IAM: a role has 10 KB of its own policies, and ten managed ones of 6 KB
_SESSION: Final = "trinamo"
_ACCOUNT: Final = re.compile(r"[0-9]{12}")
_NAME: Final = re.compile(
    r"(?:arn:(aws[a-z-]*):iam::([0-9]{12}):)?(?:(role|user)/)?((?:[\w+=,.@-]+/)*[\w+=,.@-]+)"
)


@frozen
class Principal:
    """`arn` is that of a role, a user or the root. Without a `policy`, its account allows it everything."""

    account: str
    arn: str
    policy: Policy | None = None
    boundary: Policy | None = None
    context: Mapping[str, Sequence[str]] | None = None
    alias: str | None = None
    """A second name of a role. A Serverless role has its function's name, but its service refers to it by another."""
    function_role: str | None = None
    """For a local handler's key, the ARN that the template gives to the function's role."""

    @property
    def kind(self) -> str:
        """`role`, `user` or `root`."""
        return self.arn.split(":", 5)[5].partition("/")[0]

    @property
    def name(self) -> str:
        return self.arn.rpartition("/")[2]

    @property
    def signer(self) -> str:
        """The ARN by which refusals name it: for a role, that of its session."""
        if self.kind != "role":
            return self.arn
        return f"arn:{self.arn.split(':')[1]}:sts::{self.account}:assumed-role/{self.name}/{_SESSION}"

    @property
    def is_restricted(self) -> bool:
        return self.policy is not None or self.boundary is not None

    def in_account(self, account: str) -> Principal:
        """Return the principal of the same name in an account."""
        return attrs.evolve(self, account=account, arn=self.arn.replace(self.account, account, 1))

    def under_alias(self) -> Principal:
        return attrs.evolve(self, arn=f"{self.arn.partition('/')[0]}/{self.alias}")

    def values(self, key: str) -> Sequence[str]:
        """Return the values of a condition key that is about the caller. Raises `Undecided`."""
        if self.context is not None and key in self.context:
            return self.context[key]
        match key:
            case "aws:principalaccount":
                return [self.account]
            case "aws:principalarn":
                return [self.arn]
            case "aws:principaltype":
                return [{"role": "AssumedRole", "user": "User", "root": "Account"}[self.kind]]
            case "aws:username" if self.kind == "user":
                return [self.name]
            case "aws:userid" if self.kind == "root":
                return [self.account]
        if origin_of(key) in (Origin.DEPLOYMENT, None):
            raise Undecided(f"only AWS knows {key}, and the caller's context has no value for it")
        return ()


def root_of(account: str, function_role: str | None = None) -> Principal:
    """Return the principal of a key without a policy."""
    return Principal(account, f"arn:aws:iam::{account}:root", function_role=function_role)


def read_principal(tree: Mapping[str, Any], account: str) -> Principal:
    """Return the principal that `MEMBERS` describe. `account` is for one that names none. Raises `BadPolicy`."""
    for member in tree:
        if member not in MEMBERS:
            raise BadPolicy(f"unknown field {member!r}; valid fields are {', '.join(MEMBERS)}")
    try:
        size = len(orjson.dumps(tree))
    except TypeError as error:
        raise BadPolicy(f"the policy or its context is not JSON: {error}") from None
    if size > SIZE_MAX:
        raise BadPolicy(f"the policies of an access key cannot exceed {SIZE_MAX // 1024} KB")
    policy, boundary = (None if tree.get(name) is None else read_policy(tree[name]) for name in MEMBERS[:2])
    context = _read_context(tree.get("context", {}))
    for each in filter(None, (policy, boundary)):
        _check_known(each, context)
    if not isinstance(alias := tree.get("alias"), str | None):
        raise BadPolicy(f"an alias must be the name of a role, not {alias!r}")
    return Principal(*_identity(tree, account), policy, boundary, context, alias)


def _identity(tree: Mapping[str, Any], default: str) -> tuple[str, str]:
    """Return the account and the ARN."""
    written = tree.get("principal", "test")
    named = _NAME.fullmatch(written) if isinstance(written, str) else None
    if named is None:
        raise BadPolicy(f"a principal must be the name or ARN of a role, or user/NAME, not {written!r}")
    account = tree.get("account", named[2] or default)
    if not isinstance(account, str) or not _ACCOUNT.fullmatch(account):
        raise BadPolicy(f"an account must be a string of twelve digits, not {account!r}")
    if named[2] not in (None, account):
        raise BadPolicy(f"{written} does not belong to account {account}")
    return account, f"arn:{named[1] or 'aws'}:iam::{account}:{named[3] or 'role'}/{named[4]}"


def _read_context(tree: Any) -> dict[str, Sequence[str]]:
    if not isinstance(tree, dict):
        raise BadPolicy('a context must be an object such as {"aws:PrincipalTag/tenant": "a"}')
    context: dict[str, Sequence[str]] = {}
    for key, given in tree.items():
        origin, values = origin_of(key.lower()), [] if given is None else texts_of(given)
        if origin is None:
            raise BadPolicy(f"the context contains {key}, which is not a supported condition key")
        if origin is Origin.REQUEST:
            raise BadPolicy(f"the context cannot set {key}: its value comes from each request")
        if values is None:
            raise BadPolicy(f"{key} in the context needs a value, a list of values, or null")
        context[key.lower()] = values
    return context


def _check_known(policy: Policy, context: Mapping[str, Sequence[str]]) -> None:
    for statement in policy.statements:
        for key in statement.keys:
            if origin_of(key.lower()) is Origin.DEPLOYMENT and key.lower() not in context:
                raise BadPolicy(
                    f"{statement.label}: only AWS knows the value of {key}: set it in the context, or set it to null "
                    "if requests do not have it"
                )
