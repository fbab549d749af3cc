"""The layer that judges requests by policies (`trinamo.permissions`).

A request is passed on only if everything that it needs is allowed. One whose needs cannot be told is answered here, so that
no engine can read it in another way.

The layer learns about tables from the catalog. In front of an upstream, it sends DescribeTable and GetResourcePolicy with each request.
"""

from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final, Protocol

import attrs
import orjson

from trinamo.access.batches import add_responses, without_statements
from trinamo.access.namespaces import Namespace
from trinamo.gateway.http.protocol import ApiRequest, Handle, JudgedRequest
from trinamo.gateway.large_requests import run_in_turn
from trinamo.model.requests.errors import ApiError, transaction_canceled
from trinamo.model.requests.limits import RESOURCE_POLICY_SIZE_MAX
from trinamo.model.requests.shapes import read_request
from trinamo.permissions.decisions import DENIED, Case, Decision
from trinamo.permissions.errors import BadPolicy, Undecided
from trinamo.permissions.needs import ApiCall, Need, needs_of
from trinamo.permissions.policies import read_policy
from trinamo.permissions.principals import Principal
from trinamo.permissions.request_values import Resource

NOTES_MAX: Final = 4  # of one request


class FindResource(Protocol):
    """Returns what decisions use of the resource of a need. `keys` are the condition keys of the caller's policies."""

    async def __call__(self, need: Need, keys: frozenset[str], /) -> Resource: ...


@attrs.frozen
class Authorization:
    """Judges one request. `refused` is called with the explanation of each refusal."""

    request: ApiRequest
    principal: Principal
    find: FindResource
    now: float
    namespace: Namespace
    refused: Callable[[str], None]

    async def answer(self, following: Handle) -> bytes | ApiError:
        request = self.request
        call = ApiCall(request.operation, request.parameters, request.account, request.region)
        namespace = self.namespace
        if self.principal.account != namespace.account:  # a test has chosen a principal of another account
            namespace = namespace._replace(account=None)
        needs = await self._in_turn(lambda: needs_of(call, request.accesses, namespace))
        cases = await self._cases(call, needs)
        decisions = await self._in_turn(lambda: [_decide(each) for each in cases])
        refusals = [each for each in decisions if each.error is not None]
        notes = list(dict.fromkeys(each.note for each in refusals or decisions if each.note))[:NOTES_MAX]
        request.notes += tuple(notes)
        granted = tuple(
            case.need.table.arn
            for case, decision in zip(cases, decisions, strict=True)
            if isinstance(case, Case) and case.need.table and case.is_foreign and decision.error is None
        )
        if not refusals:
            return await self._pass_on(following, granted, request.parameters)
        for note in notes:
            self.refused(note)
        await self._in_turn(self._check_shape)
        if request.operation == "BatchExecuteStatement":
            return await self._answer_batch(following, granted, needs, decisions)
        error = refusals[0].error
        assert error is not None
        if request.operation == "ExecuteTransaction" and error.code == DENIED:
            return transaction_canceled([each.error and _as_part(each.error) for each in decisions])
        return error

    async def _in_turn[T](self, work: Callable[[], T]) -> T:
        return await run_in_turn(work) if self.request.large else work()

    async def _cases(self, call: ApiCall, needs: Sequence[Need | Undecided]) -> list[Case | Undecided]:
        principal = self.principal
        keys = frozenset(key for each in (principal.policy, principal.boundary) if each for key in each.keys)
        resources: dict[str, Resource] = {}
        for need in needs:
            if isinstance(need, Need) and need.resource not in resources:
                is_known = need.table is not None or need.scaled_in is not None
                resources[need.resource] = await self.find(need, keys) if is_known else Resource()

        def case_of(need: Need) -> Case:
            resource = resources[need.resource]
            found = need if resource.arn is None else attrs.evolve(need, arn=resource.arn)
            return Case(call, found, principal, resource, self.now, self.namespace)

        return [case_of(need) if isinstance(need, Need) else need for need in needs]

    def _check_shape(self) -> None:
        """Raise the service's own error for members of a wrong type or size, which comes before any other."""
        from trinamo.gateway.operations.registry import OPERATIONS

        if (operation := OPERATIONS.get(self.request.operation)) is not None:
            read_request(operation.shape, self.request.parameters)

    async def _pass_on(
        self, following: Handle, granted: tuple[str, ...], parameters: dict[str, Any]
    ) -> bytes | ApiError:
        request = self.request
        if not granted and parameters is request.parameters:
            return await following(request)
        given = attrs.asdict(request, recurse=False, filter=lambda field, _: field.init)
        given.update(granted=granted, parameters=parameters)
        judged = JudgedRequest(**given)
        try:
            return await following(judged)
        finally:
            request.adopt_results(judged)

    async def _answer_batch(
        self,
        following: Handle,
        granted: tuple[str, ...],
        needs: Sequence[Need | Undecided],
        decisions: Sequence[Decision],
    ) -> bytes | ApiError:
        """Perform the statements that are allowed. Each of the others has its own error."""
        assert len(decisions) == len(self.request.parameters["Statements"]), "each statement was judged"
        denied = {at: _response(needs[at], each.error) for at, each in enumerate(decisions) if each.error}
        rest = without_statements(self.request.parameters, denied)
        answer = await self._pass_on(following, granted, rest) if rest["Statements"] else b'{"Responses":[]}'
        if isinstance(answer, ApiError):
            return answer
        tree = orjson.loads(answer)
        add_responses(tree, denied)
        return orjson.dumps(tree)


def _decide(case: Case | Undecided) -> Decision:
    if isinstance(case, Undecided):
        assert case.error is not None, "only an invalid request has needs that cannot be told"
        return Decision(case.error, "")
    decision = case.decide()
    return _check_lockout(case) or decision if decision.error is None else decision


def _check_lockout(case: Case) -> Decision | None:
    """Refuse a policy that denies its author the next change, unless that is confirmed."""
    parameters, text = case.call.parameters, case.call.parameters.get("Policy")
    if (
        case.call.operation != "PutResourcePolicy"
        or parameters.get("ConfirmRemoveSelfResourceAccess") is True
    ):
        return None
    with suppress(BadPolicy):  # the operation refuses it
        if isinstance(text, str) and len(text) <= RESOURCE_POLICY_SIZE_MAX:
            resource = attrs.evolve(case.resource, policy=read_policy(text, of_resource=True))
            if attrs.evolve(case, resource=resource).decide().error is not None:
                message = (
                    "The new resource policy will not allow you to update the resource policy in the future."
                )
                note = "dynamodb:PutResourcePolicy denied: this policy needs ConfirmRemoveSelfResourceAccess"
                return Decision(ApiError(DENIED, members={"Message": message}), note)
    return None


def _as_part(error: ApiError) -> ApiError:
    """Return an error with its text where batches and transactions look for it."""
    return ApiError(error.code, error.message or (error.members or {}).get("Message"))


def _response(need: Need | Undecided, error: ApiError) -> dict[str, Any]:
    response: dict[str, Any] = {"Error": {"Code": error.short_code, "Message": _as_part(error).message}}
    if isinstance(need, Need) and need.table is not None and error.short_code != "ValidationError":
        response["TableName"] = need.table.name
    return response
