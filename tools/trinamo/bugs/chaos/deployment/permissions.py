"""Finds an action that the deployed roles do not allow. In doubt, a statement counts as allowing the action.

Which roles count depends on how well the request is linked to a function:

1. A handler is on the stack. Only its role counts, and only this case can be confirmed.
2. The code is deployed with some functions. Their roles count, and so do those of containers.
3. Otherwise any role in the templates may run the code.
"""

import json
from collections.abc import Iterable, Sequence
from enum import Enum, auto
from pathlib import PurePath
from typing import Final, NamedTuple

import attrs

from trinamo.bugs.chaos.deployment.model import (
    DeployedTable,
    Deployment,
    Grant,
    Link,
    Locator,
    Mismatch,
    Role,
    Runners,
)
from trinamo.permissions.needs import ON_ITEMS
from trinamo.permissions.patterns import is_like
from trinamo.permissions.unknown_names import may_match

_NAMES_MAX: Final = 6


class RolesAnswer(Enum):
    """What the roles say about one permission. In the examples, a request needs DeleteItem on the table Books."""

    ALLOWED = auto()
    """A role that may run the code has DynamoDBCrudPolicy for Books, or the table's own policy allows DeleteItem."""
    MISSING = auto()
    """The handler's role has only DynamoDBReadPolicy, whatever the parameters are."""
    PROBABLY_MISSING = auto()
    """No role allows DeleteItem, but an `Fn::If` could add it, or no handler is on the stack."""
    UNKNOWN_ROLE = auto()
    """The function has a policy that is only known on AWS."""
    NO_ROLE = auto()
    """The templates have no role that could be meant, as if another repository deploys the code."""


class Judgment(NamedTuple):
    outcome: RolesAnswer
    mismatch: Mismatch | None = None


@attrs.frozen
class Permission:
    """An action that a request needs on a deployed table. `suffix` is empty, or `/index/NAME` for one of its indexes."""

    deployment: Deployment
    action: str
    table: DeployedTable
    suffix: str

    def judge(self, runners: Runners, *, is_table_certain: bool) -> Judgment:
        """Say whether the roles allow the action. `is_table_certain` says whether the table's match is certain."""
        roles = [each.role for each in runners.functions]
        if self._is_allowed_by(self.table.grants) or any(map(self._allows, roles)):
            return Judgment(RolesAnswer.ALLOWED)
        # A role with a `gap` may have permissions that the templates do not show.
        if any(each.gap for each in roles):
            return Judgment(RolesAnswer.UNKNOWN_ROLE)
        if runners.link is Link.HANDLER:
            return self._of_handler(runners, is_table_certain)
        if not self._is_on_items:  # such code often manages its tables only when it runs locally
            return Judgment(RolesAnswer.NO_ROLE)
        # The nearby functions count if one of them uses this table, or if the code is in a handler's own file (`Link.FILE`).
        if self._users(roles) or (runners.link is Link.FILE and is_table_certain):
            return self._of_nearby_functions(roles)
        return self._of_any_role(roles, is_table_certain)

    def _of_handler(self, runners: Runners, is_table_certain: bool) -> Judgment:
        """A handler is on the stack, so only the roles of its functions count."""
        function, roles = runners.functions[0], [each.role for each in runners.functions]
        uses_table = all(map(self._grants_on_table, roles))
        if not uses_table and not is_table_certain:  # more likely, the table is another one
            return Judgment(RolesAnswer.NO_ROLE)
        text = f"the role of the function {function.name} does not allow {self}"
        # A loose role is a policy that the templates attach to no role. It may be attached to this one elsewhere.
        loose = [each for each in self.deployment.roles if each.is_loose and self._allows(each)]
        if loose:
            text += f", unless the policy {loose[0].name} is attached to it"
        # Any of these makes the finding advice.
        doubts = (
            loose,
            not self._is_on_items,  # a handler may manage its tables only when it runs locally
            any(map(self._may_gain, roles)),
            not all(each.entry and each.entry.is_certain for each in runners.functions),
            not uses_table and any(map(self._allows_undeclared_table, roles)),  # it may be this table
        )
        return _missing(self._mismatch(text, function.role, not any(doubts)))

    def _of_nearby_functions(self, roles: list[Role]) -> Judgment:
        """The code is deployed with some functions, and none of them may send the request."""
        # A container may run the same code. A container is a function without a code folder or a handler, or a role
        # without a function that names this table. A role for all tables is rather that of an administrator.
        containers = [each.role for each in self.deployment.functions if not each.package and not each.entry]
        containers += [
            each
            for each in self.deployment.roles
            if any("*" not in grant.resources for grant in self._grants_on_table(each))
        ]
        if any(map(self._allows, containers)):
            return Judgment(RolesAnswer.ALLOWED)
        return self._advice(
            "no function that is deployed with this code has a role that", self._users(roles) or roles
        )

    def _of_any_role(self, nearby: list[Role], is_table_certain: bool) -> Judgment:
        """Any role may run the code, so the request is wrong only if none allows it."""
        roles = [*(each.role for each in self.deployment.functions), *self.deployment.roles]
        if any(map(self._allows, roles)):
            return Judgment(RolesAnswer.ALLOWED)
        if users := [each for each in self._users(roles) if not each.gap]:
            return self._advice("no resolved role or policy with access to this table", users)
        if any(each.gap for each in roles):
            return Judgment(RolesAnswer.UNKNOWN_ROLE)
        # A new table was added to the template, but not to the policy that has the other tables.
        of_other_tables = [each for each in nearby or roles if any(map(_allows_item_action, each.grants))]
        may_have_other_name = any(map(self._allows_undeclared_table, roles))
        if of_other_tables and is_table_certain and not may_have_other_name:
            return self._advice("no role or policy", of_other_tables)
        return Judgment(RolesAnswer.NO_ROLE)

    def _advice(self, subject: str, roles: list[Role]) -> Judgment:
        """Return an uncertain mismatch.

        `subject` begins its sentence, and its fix names the `roles` that could get the action.
        """
        names = list(dict.fromkeys(each.name for each in roles))
        name = names[0]
        if names[1:]:
            name = f"whichever runs this code ({', '.join(names[:_NAMES_MAX])}), such as {name}"
        return _missing(self._mismatch(f"{subject} allows {self}", attrs.evolve(roles[0], name=name), False))

    def _users(self, roles: Iterable[Role]) -> list[Role]:
        """Return the roles that allow some action on the items of this table."""
        return [each for each in roles if self._grants_on_table(each)]

    def _may_gain(self, role: Role) -> bool:
        """Whether other parameters, or a part that was not read, may give a role this action."""
        actions = self.action.lower(), "sts:assumerole"  # another role may allow anything
        return not role.is_certain or any(is_like(one, each) for one in actions for each in role.undecided)

    def __str__(self) -> str:
        index = self.suffix and f"the index {self.suffix.removeprefix('/index/')} of "
        return f"{self.action} on {index}the table {self.table.label}"

    @property
    def _is_on_items(self) -> bool:
        """Whether the action reads or writes items, unlike DescribeTable, for example."""
        return self.action.partition(":")[2] in ON_ITEMS

    def _allows(self, role: Role) -> bool:
        is_in_boundary = role.boundary is None or self._is_allowed_by(role.boundary)
        return self._is_allowed_by(role.grants) and is_in_boundary and not self._denials(role)

    def _is_allowed_by(self, grants: Iterable[Grant]) -> bool:
        return any(self._may_cover(each, self.suffix) for each in self._resources(grants))

    def _resources(self, grants: Iterable[Grant]) -> list[str]:
        allowing = (each for each in grants if not each.denies and _has_action(each, self.action))
        return [pattern for each in allowing for pattern in each.resources]

    def _denials(self, role: Role) -> list[Grant]:
        resource = f"table/{self.table.name}{self.suffix}"
        denying = (
            each
            for each in (*role.grants, *(role.boundary or ()))
            if each.denies and _has_action(each, self.action)
        )
        return [each for each in denying if any(is_like(resource, pattern) for pattern in each.resources)]

    def _may_cover(self, pattern: str, suffix: str) -> bool:
        """Whether a resource pattern may mean this table. One with an unresolved part may, unless it names another table."""
        resource, named = f"table/{self.table.name}{suffix}", self._declared_name(pattern)
        is_for_other = named is not None and named != self.table.name
        return is_like(resource, pattern) or (not is_for_other and may_match(pattern, resource))

    def _declared_name(self, pattern: str) -> str | None:
        """Return the table that a resource pattern names, if a template declares that table."""
        name = pattern.removeprefix("table/").partition("/")[0].rstrip("*")
        return name if any(each.name == name for each in (self.table, *self.deployment.tables)) else None

    def _allows_undeclared_table(self, role: Role) -> bool:
        return any(self._declared_name(each) is None for each in self._resources(role.grants))

    def _grants_on_table(self, role: Role) -> Sequence[Grant]:
        return [
            grant
            for grant in role.grants
            if _allows_item_action(grant)
            and any(self._may_cover(each, suffix) for each in grant.resources for suffix in {"", self.suffix})
        ]

    def _mismatch(self, text: str, role: Role, is_certain: bool) -> Mismatch:
        """Return a mismatch whose fix names what to change: a Deny, the permissions boundary, or the role's policy."""
        if denials := self._denials(role):  # not certain: its policy may be for another stage or account
            place = denials[0].place
            return Mismatch(text, f"Narrow the Deny statement at {place()}.", place, False)
        if self._is_allowed_by(role.grants):
            owner, grants = "permissions boundary", role.boundary or ()
        else:
            owner, grants = "permissions", self._grants_on_table(role)
        place = grants[0].place if grants else role.place
        statement = json.dumps({"Effect": "Allow", "Action": self.action, "Resource": self._arn(place)})
        return Mismatch(
            text,
            f"Add this statement to the {owner} of {role.name} ({place()}): {statement}",
            place,
            is_certain,
        )

    def _arn(self, place: Locator) -> object:
        """Return the resource as the template of a policy would write it."""
        reference = self.table.reference
        of_policy, of_table = PurePath(place().path), PurePath(self.table.place().path)
        # `Books.Arn` is CloudFormation's form, which holds within one file. `.arn` is Terraform's, which holds
        # within a folder.
        if reference.endswith(".Arn") and of_policy == of_table:
            return {"Fn::Sub": f"${{{reference}}}{self.suffix}"}
        if reference.endswith(".arn") and of_policy.parent == of_table.parent:
            return f"${{{reference}}}{self.suffix}"
        return f"<ARN of {self.table.label}>{self.suffix}"


def _missing(mismatch: Mismatch) -> Judgment:
    return Judgment(RolesAnswer.MISSING if mismatch.is_certain else RolesAnswer.PROBABLY_MISSING, mismatch)


def _allows_item_action(grant: Grant) -> bool:
    return not grant.denies and any(_has_action(grant, f"dynamodb:{each}") for each in ON_ITEMS)


def _has_action(grant: Grant, action: str) -> bool:
    """Whether a statement applies to an action.

    With `NotAction`, it applies to those that its patterns do not match.
    """
    return any(is_like(action.lower(), each) for each in grant.actions) != grant.not_action
