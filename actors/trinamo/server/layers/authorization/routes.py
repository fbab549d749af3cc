"""The control requests for keys, acting principals and the least policy. A signer acts only within its account."""

from trinamo.gateway.control_routes import ControlRequest, Route, Scope, Signer, Tree
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest, JudgedRequest
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.authorization.permissions import Permissions


def permission_routes(permissions: Permissions) -> list[Route]:
    async def issue(request: ControlRequest) -> Tree:
        return await permissions.issue(request.parameters, request.account)

    async def act_as(request: ControlRequest) -> Tree:
        return await permissions.act_as(request.parameters, request.account)

    async def stop_acting(request: ControlRequest) -> Tree:
        return await permissions.stop_acting(request.account)

    async def least_policy(request: ControlRequest) -> Tree:
        return await permissions.least_policy(request.parameters)

    async def forget_seen(request: ControlRequest) -> Tree:
        return await permissions.forget_seen(request.account)

    async def show(request: ControlRequest) -> Tree:
        return await permissions.show(request.parameters)

    return [
        Route("POST", "credentials", issue, Scope.OWN_ACCOUNT),
        Route("POST", "acting", act_as, Scope.OWN_ACCOUNT),
        Route("DELETE", "acting", stop_acting, Scope.OWN_ACCOUNT),
        Route("GET", "policy", least_policy, Scope.OWN_ACCOUNT),
        Route("DELETE", "policy", forget_seen, Scope.OWN_ACCOUNT),
        Route("GET", "permissions", show, Scope.OWN_ACCOUNT),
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
