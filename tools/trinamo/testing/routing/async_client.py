"""Applies the router's decision to one attempt of `trinamo.client`, over HTTP or TCP. moto never answers this client.

Unlike botocore, this client is routed only if its request could touch data that is not the test's
(`SdkRouter.endangers_data`). So a test can still connect it to a server of its own, or to a closed port. botocore is
routed in those cases too, because suites rely on routing to replace an emulator that they start.
"""

from collections.abc import Mapping
from typing import Any, Final, cast

from trinamo.client.aws.credentials import DiscoveredCredentials
from trinamo.client.aws.http import HttpTransport
from trinamo.client.aws.routed import RoutedTransport
from trinamo.client.errors import NoCredentials, Unreachable
from trinamo.client.network.transport import NotListening, Transport, dump
from trinamo.model.requests.signing import Credentials
from trinamo.testing.routing import environment
from trinamo.testing.routing.destinations import NOT_SENT, Aim, Destination
from trinamo.testing.routing.router import SdkRouter

_NOT_SENT: Final = f"{NOT_SENT}; or give the client an https:// target."


async def send(
    router: SdkRouter, client: RoutedTransport, operation: str, parameters: Mapping[str, Any]
) -> dict[str, Any]:
    """Send one attempt, through the client's own transport or to the cluster. Raises `Unreachable` if the guard stops it."""
    __tracebackhide__ = True
    endpoint = client.endpoint_of(operation)
    # A target such as "aws://eu-west-1" names no endpoint, but the environment may still have given it one.
    has_default_endpoint = client.target.startswith("aws:") and environment.is_at_aws(endpoint)
    aim = router.aim_of(endpoint, is_chosen=not has_default_endpoint or _has_proxy_of_run(router, client))
    destination = router.destination(aim)
    # `own` is the transport that the client would use without routing.
    transport = client.own
    if destination is Destination.NOWHERE and aim is Aim.AWS:
        raise Unreachable(_NOT_SENT)
    if destination is Destination.CLUSTER and router.endangers_data(endpoint, aim):
        keys = await _keys_of(client, aim)
        transport = _to_cluster(router, client, aim, keys, operation, parameters)
    try:
        return await transport.call(operation, parameters)
    except NotListening:
        if destination is Destination.NOWHERE:  # the guard's variables name a cluster that has not started
            raise Unreachable(_NOT_SENT) from None
        raise


def _has_proxy_of_run(router: SdkRouter, client: RoutedTransport) -> bool:
    """Whether a test has put its own server in the place of AWS, as with moto's proxy."""
    proxy = cast(HttpTransport, client.own).destination.tables.proxy
    return proxy is not None and not router.endangers_data(f"http://{proxy.origin.address}", Aim.CHOSEN)


def _to_cluster(
    router: SdkRouter,
    client: RoutedTransport,
    aim: Aim,
    keys: Credentials | None,
    operation: str,
    parameters: Mapping[str, Any],
) -> Transport:
    """Give the cluster the data for a request, and return a transport that reaches it with the right credentials."""
    key = None if keys is None else keys.key
    try:
        router.prepare(client.endpoint_of(operation), operation, dump(parameters), key)
    except ConnectionError as error:  # a fixture may be waiting for the server that it has started
        raise NotListening(str(error)) from None
    # At a running server, the key selects the account. So any other key than the tests' own is replaced, if they have one.
    keeps_key = key == router.account or router.is_key_of_test(key)
    if not keeps_key and (account := router.key_in_place_of(key)):
        return client.redirected(router.url, Credentials(account, router.secret))
    if aim is Aim.CLUSTER:
        return client.own
    return client.redirected(router.url, keys or Credentials(environment.KEY, router.secret))


async def _keys_of(client: RoutedTransport, aim: Aim) -> Credentials | None:
    """Return the client's credentials. A redirected client does not ask AWS or the machine for them."""
    source = client.credentials
    if isinstance(source, DiscoveredCredentials) and aim is not Aim.CLUSTER:
        try:
            return source.without_network()
        except NoCredentials:
            return None
    # The source is either a provider of credentials, or the credentials themselves.
    fetch = getattr(source, "credentials", None)
    return cast(Credentials | None, source if fetch is None else await fetch())
