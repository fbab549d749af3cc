"""The control requests for keys, acting principals and the least policy. A signer acts only within its account."""

from trinamo.base import Tree
from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Signer
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest, JudgedRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.authorization.permissions import Permissions


def permission_routes(permissions: Permissions) -> list[Route]:
    async def stop_acting(request: ControlRequest) -> Tree:
        scope = permissions.acting_scope(request.account, request.parameters.get("account"))
        return await permissions.stop_acting(scope)

    return [
        Route(
            "POST",
            "credentials",
            permissions.issue,
            Scope.OWN_ACCOUNT,
            summary="Creates an access key with a `policy`.",
        ),
        Route(
            "POST",
            "acting",
            permissions.act_as,
            Scope.OWN_ACCOUNT,
            summary="Applies a policy to all keys that have none, as `acting_as` does.",
        ),
        Route(
            "DELETE",
            "acting",
            stop_acting,
            Scope.OWN_ACCOUNT,
            summary="Ends the policy of `POST acting`.",
        ),
        Route(
            "GET",
            "policy",
            permissions.least_policy,
            Scope.OWN_ACCOUNT,
            summary="Returns the least-privilege policy for the requests so far.",
        ),
        Route(
            "DELETE",
            "policy",
            permissions.forget_seen,
            Scope.OWN_ACCOUNT,
            summary="Forgets the requests so far.",
        ),
        Route(
            "GET",
            "permissions",
            permissions.show,
            Scope.OWN_ACCOUNT,
            summary="Lists the keys that have policies, and the reasons for the last hundred denials.",
        ),
    ]


async def authorize(
    permissions: Permissions, signer: Signer, region: str, operation: str, parameters: Tree
) -> None:
    """Judge a request of a signer without performing it, for a route that shows the same data. Raises `ApiError`."""

    async def allowed(_: ApiRequest) -> bytes:
        return b"{}"

    given = operation, DYNAMODB, parameters, signer.account, region
    request = JudgedRequest(*given, key=signer.key) if signer.key else ApiRequest(*given)
    if isinstance(result := await permissions.answer(allowed, request), ApiError):
        raise result
