"""Finds an action that the deployed roles do not allow. Whatever may allow it counts as allowing it."""

import json
from collections.abc import Iterable, Sequence
from pathlib import PurePath
from typing import Final

import attrs

from trinamo.chaos.deployment.model import (
    DeployedTable,
    Deployment,
    Grant,
    Link,
    Mismatch,
    Place,
    Role,
    Runners,
)
from trinamo.chaos.deployment.names import may_match
from trinamo.permissions.needs import ON_ITEMS
from trinamo.permissions.patterns import is_like

_NAMES_MAX: Final = 6


@attrs.frozen
class Permission:
    """An action on a table, or on the index in `suffix`."""

    deployment: Deployment
    action: str
    table: DeployedTable
    suffix: str

    def missing(self, runners: Runners, *, is_table_certain: bool) -> Mismatch | None:
        roles = [each.role for each in runners.functions]
        if self._is_allowed_by(self.table.grants) or any(each.gap or self._allows(each) for each in roles):
            return None
        if runners.link is not Link.HANDLER:
            return self._of_any_role(runners) if self._is_on_items else None
        function, role = runners.functions[0], roles[0]
        uses_table = all(map(self._grants_on_table, roles))
        if not uses_table and not is_table_certain:
            return None
        text = f"the role of the function {function.name} does not allow {self}"
        loose = [each for each in self.deployment.roles if each.is_loose and self._allows(each)]
        if loose:
            text += f", unless the policy {loose[0].name} is attached to it"
        may_have_other_name = not uses_table and any(map(self._allows_undeclared_table, roles))
        is_known = all(
            each.role.is_certain and each.entry and each.entry.is_certain for each in runners.functions
        )
        # Code often manages its tables only when it runs locally.
        return self._mismatch(
            text, role, is_known and self._is_on_items and not loose and not may_have_other_name
        )

    def _of_any_role(self, runners: Runners) -> Mismatch | None:
        functions, others = self.deployment.functions, self.deployment.roles
        users = [each.role for each in runners.functions if self._grants_on_table(each.role)]
        if users:
            # A container may run the same code. A role for all tables is rather that of an administrator.
            rivals = [each.role for each in functions if not each.package and not each.entry]
            rivals += [
                each
                for each in others
                if any("*" not in grant.resources for grant in self._grants_on_table(each))
            ]
            subject = "no function that is deployed with this code has a role that"
        else:
            rivals = [*(each.role for each in functions), *others]
            users = [each for each in rivals if self._grants_on_table(each) and not each.gap]
            subject = "no resolved role or policy with access to this table"
        if not users or any(map(self._allows, rivals)):
            return None
        names = list(dict.fromkeys(each.name for each in users))
        name = (
            f"whichever runs this code ({', '.join(names[:_NAMES_MAX])}), such as {names[0]}"
            if names[1:]
            else names[0]
        )
        return self._mismatch(f"{subject} allows {self}", attrs.evolve(users[0], name=name), False)

    def __str__(self) -> str:
        index = self.suffix and f"the index {self.suffix.removeprefix('/index/')} of "
        return f"{self.action} on {index}the table {self.table.label}"

    @property
    def _is_on_items(self) -> bool:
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
        resource, named = f"table/{self.table.name}{suffix}", self._declared_name(pattern)
        is_for_other = named is not None and named != self.table.name
        return is_like(resource, pattern) or (not is_for_other and may_match(pattern, resource))

    def _declared_name(self, pattern: str) -> str | None:
        name = pattern.removeprefix("table/").partition("/")[0].rstrip("*")
        return name if any(each.name == name for each in (self.table, *self.deployment.tables)) else None

    def _allows_undeclared_table(self, role: Role) -> bool:
        return any(self._declared_name(each) is None for each in self._resources(role.grants))

    def _grants_on_table(self, role: Role) -> Sequence[Grant]:
        return [
            grant
            for grant in role.grants
            if not grant.denies
            and any(_has_action(grant, f"dynamodb:{each}") for each in ON_ITEMS)
            and any(self._may_cover(each, suffix) for each in grant.resources for suffix in {"", self.suffix})
        ]

    def _mismatch(self, text: str, role: Role, is_certain: bool) -> Mismatch:
        if denials := self._denials(
            role
        ):  # not certain, since its policy may be for another stage or account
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

    def _arn(self, place: Place) -> object:
        """Return the resource as the template of a policy would write it."""
        reference = self.table.reference
        of_policy, of_table = PurePath(place().path), PurePath(self.table.place().path)
        if reference.endswith(".Arn") and of_policy == of_table:
            return {"Fn::Sub": f"${{{reference}}}{self.suffix}"}
        if reference.endswith(".arn") and of_policy.parent == of_table.parent:
            return f"${{{reference}}}{self.suffix}"
        return f"<ARN of {self.table.label}>{self.suffix}"


def _has_action(grant: Grant, action: str) -> bool:
    return any(is_like(action.lower(), each) for each in grant.actions) != grant.not_action
