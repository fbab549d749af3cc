"""The policies of Terraform's IAM roles, and of the roles with which its functions run.

Statements about other services are left out. What may concern DynamoDB and cannot be read is an error, since a policy
without it would be another one. Configurations, states and plans are read alike.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.bugs.chaos.deployment.reach import ASSUMES_ROLE
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.policies import is_served
from trinamo.permissions.unknown_names import is_unknown
from trinamo.server.init.source import Source
from trinamo.templates.cloudformation.roles import managed_by_aws
from trinamo.templates.reading import DeclaredRole, Request
from trinamo.templates.survey import EVERY_ROLE, SOURCE, UNREADABLE, assumed_roles, gap, roles_in
from trinamo.templates.terraform.resources import Arguments, blocks_of
from trinamo.templates.terraform.values import known

ROLE: Final = "aws_iam_role"
POLICY: Final = "aws_iam_policy"
FUNCTION: Final = "aws_lambda_function"
INLINE: Final = "aws_iam_role_policy"
_ATTACHMENTS: Final = {
    "aws_iam_role_policy_attachment": ("role", "policy_arn"),
    "aws_iam_policy_attachment": ("roles", "policy_arn"),
    "aws_iam_role_policy_attachments_exclusive": ("role_name", "policy_arns"),
}
NAMED: Final = (ROLE, POLICY, FUNCTION)
KINDS: Final = (*NAMED, INLINE, *_ATTACHMENTS)

_ACCOUNT: Final = re.compile(r"arn:[^:]+:iam::([0-9]{12}):")
_STREAM_LABEL: Final = re.compile(r"/stream/[^*]+$")


class Resource(NamedTuple):
    """An instance of a resource. `module` is the path of its module, and `name` the name that it has on AWS."""

    module: str
    kind: str
    label: str
    source: Source
    arguments: Arguments
    name: str | None


@attrs.frozen
class Roles:
    """`unknown` has the texts that stand for values which are only known on AWS, each with its error."""

    resources: Sequence[Resource]
    unknown: Mapping[str, ValueError] = attrs.field(factory=dict)
    is_survey: bool = False
    trusted: Collection[str] = ()
    """In a survey, the result of `trusted_roles`."""
    _named: dict[int, set[str]] = attrs.field(factory=dict, init=False)

    def declared(self) -> Iterator[DeclaredRole]:
        """Yield each function and role."""
        for each in self._of(FUNCTION, ROLE):
            other_names = (each.name,) if each.name else ()
            yield DeclaredRole(
                each.module, each.label, each.kind == FUNCTION, partial(self.read, each), other_names
            )

    def without_role(self) -> set[int]:
        """Return the `id` of each inline policy and attachment that names a role which is not declared here."""
        declared = {each.name for each in self._of(ROLE)}
        arguments = {INLINE: "role"} | {kind: names[0] for kind, names in _ATTACHMENTS.items()}
        return {
            id(each)
            for each in self._of(*arguments)
            if not self._role_names(each, arguments[each.kind]) <= declared
        }

    def attached_by(self, attachment: Resource) -> list[Request]:
        arns = self._texts(attachment, _ATTACHMENTS[attachment.kind][1])
        return [each for arn in arns for each in self.managed(arn, attachment.source)]

    def _of(self, *kinds: str) -> list[Resource]:
        return [each for each in self.resources if each.kind in kinds]

    def read(self, resource: Resource) -> Request:
        role = resource if resource.kind == ROLE else self._role_of(resource)
        documents = [
            self.document(each.get("policy"), role)
            for each in blocks_of(role.arguments, "inline_policy")
            if known(each.get("policy"))
        ]
        documents += [
            self.document(each.arguments.get("policy"), each)
            for each in self._of(INLINE)
            if self._names(each, "role", role)
        ]
        arns = dict.fromkeys(blocks_of(role.arguments, "managed_policy_arns"), role.source)
        for each in self._of(*_ATTACHMENTS):
            roles, policies = _ATTACHMENTS[each.kind]
            if self._names(each, roles, role):
                arns |= dict.fromkeys(self._texts(each, policies), each.source)
        documents += [each for arn, source in arns.items() for each in self.managed(arn, source)]
        if self.is_survey and role.name in self.trusted:
            documents.append(gap(ASSUMES_ROLE))
        found: Request = {"policy": documents, "principal": role.name or role.label}
        if boundary := known(role.arguments.get("permissions_boundary")):
            found["boundary"] = list(self.managed(boundary, role.source))
        if account := _ACCOUNT.match(
            str(role.arguments.get("arn"))
        ):  # a state's tables are in the default one
            found = orjson.loads(
                orjson.dumps(found).decode().replace(f":{account[1]}:", f":{DEFAULT_ACCOUNT}:")
            )
        return found

    def _role_of(self, function: Resource) -> Resource:
        """Names with unknown parts may look equal, so the nearest role counts."""
        names = self._role_names(function, "role")
        if roles := [each for each in self._of(ROLE) if each.name in names]:
            return max(roles, key=lambda each: (each.module == function.module, each.label == function.label))
        [arn] = self._texts(function, "role")
        raise ValueError(
            f"{function.source}: the role {self._checked(arn)} is not in this module: give its policy"
        )

    def _names(self, resource: Resource, argument: str, role: Resource) -> bool:
        """Return whether an argument has the name or the ARN of a role."""
        return role.name in self._role_names(resource, argument)

    def _role_names(self, resource: Resource, argument: str) -> set[str]:
        if resource.kind == FUNCTION or id(resource) not in self._named:
            names = {""}
            with suppress(*UNREADABLE if self.is_survey else ()):
                names = {each.rpartition("/")[2] for each in self._texts(resource, argument)}
            self._named[id(resource)] = names
        return self._named[id(resource)]

    def _texts(self, resource: Resource, argument: str) -> list[str]:
        if argument not in resource.arguments and argument != "roles":  # the policy may be for users only
            raise ValueError(f"{resource.source}: {argument} is missing, or not known before it is applied")
        return [str(known(each)) for each in listed(known(resource.arguments.get(argument)) or [])]

    def managed(self, arn: str, source: Source) -> Iterable[Request]:
        named = [each for each in self._of(POLICY) if each.name == arn.rpartition("/")[2]]
        if named and ":aws:policy/" not in arn:
            return [self.document(each.arguments.get("policy"), each) for each in named]
        return managed_by_aws(self._checked(arn), source, is_survey=self.is_survey)

    def document(self, written: Any, owner: Resource) -> Request:
        """Return a policy with its statements about DynamoDB."""
        if known(written) is None:
            raise ValueError(f"{owner.source}: policy is missing, or not known before it is applied")
        if self.is_survey and is_unknown(written):
            return gap(f"the policy {owner.label} needs a variable")
        try:
            document = orjson.loads(written)
        except orjson.JSONDecodeError as error:
            self._checked(str(written))
            raise ValueError(f"{owner.source}: this policy is not JSON: {error}") from None
        if not isinstance(document, dict) or "Statement" not in document:
            raise ValueError(f"{owner.source}: this policy has no Statement")
        statements = []
        for statement in listed(document["Statement"]):
            if self.is_survey and is_unknown(statement):
                statements += gap(f"a statement of {owner.label} needs a variable")["Statement"]
                continue
            actions = [self._checked(str(each)) for each in listed(statement.get("Action", "*"))]
            if any(map(is_served, actions)):
                self._checked(orjson.dumps(statement).decode())
                for name in statement.keys() & {"Resource", "NotResource"}:  # a stream has another label here
                    statement[name] = [
                        _STREAM_LABEL.sub("/stream/*", str(each)) for each in listed(statement[name])
                    ]
                statements.append(statement | {SOURCE: owner.source} if self.is_survey else statement)
            if self.is_survey:
                statements += assumed_roles(statement)
        return {**document, "Id": owner.label, "Statement": statements}

    def _checked(self, text: str) -> str:
        """Return a text. Raises the error of a value in it that is only known on AWS."""
        for stand_in, error in self.unknown.items():
            if stand_in in text:
                raise error
        return text


def trusted_roles(resources: Iterable[Resource]) -> set[str]:
    """Return the names of the roles that the trust policy of another role names."""
    names: set[str] = set()
    roles = [each for each in resources if each.kind == ROLE]
    for role in roles:
        with suppress(*UNREADABLE):
            policy = orjson.loads(known(role.arguments.get("assume_role_policy")))
            for statement in listed(policy["Statement"]):
                with suppress(*UNREADABLE):  # its principal may be a service
                    if statement.get("Effect") != "Deny":
                        trusted = roles_in(statement["Principal"]["AWS"])
                        if EVERY_ROLE in trusted:
                            trusted = {each.name for each in roles if each.name}
                        names |= trusted - {role.name}
    return names
