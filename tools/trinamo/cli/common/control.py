"""Requests to the control API of a running cluster, `/_trinamo/`. A failure is one line for the user."""

import json
import math
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final
from urllib.parse import quote, urlsplit

import click

from trinamo.cli.common.target import endpoint_option

if TYPE_CHECKING:
    from trinamo.client.network.http_client import Response

SECONDS_MAX: Final = 30.0

Command = Callable[..., Any]


def cluster_options(command: Command) -> Command:
    """Give a command the options `--endpoint` and `--token`, which name the cluster."""
    command = click.option(
        "--token",
        envvar="TRINAMO_CONTROL_TOKEN",
        show_envvar=True,
        help="The token that `trinamo dev --control-token` was given.",
    )(command)
    return endpoint_option("url")(command)


def control_request(
    url: str,
    token: str | None,
    method: str,
    name: str,
    body: dict[str, Any] | None = None,
    *,
    seconds_max: float | None = SECONDS_MAX,
    late: str = "",
) -> Any:
    """Return the answer to a request under `/_trinamo/`. Raises `click.ClickException`, also if there is none in time.

    `late` is the error if the request was sent, and its answer takes too long.
    If the cluster asks for a signature, the request is sent again with the user's credentials.
    """
    from trinamo.client.errors import NoCredentials
    from trinamo.client.network.blocking import run
    from trinamo.client.network.http_client import EXCHANGE_ERRORS
    from trinamo.client.network.transport import TimedOut

    encoded = b"" if body is None else json.dumps(body).encode()
    url = url.rstrip("/")
    try:
        response = run(_send(url, token, method, name, encoded, seconds_max or math.inf))
    except NoCredentials as error:
        raise click.ClickException(str(error)) from None
    except EXCHANGE_ERRORS as error:
        if late and isinstance(error, TimedOut):
            raise click.ClickException(late) from None
        raise click.ClickException(f"no cluster answers at {url}: {error}") from None
    try:
        answer = json.loads(response.body)
        if response.status < 300:
            return answer
        reason = str(answer["error"])
    except (ValueError, KeyError, TypeError):
        reason = f"no cluster answers at {url}: /_trinamo/{name} has status {response.status}"
    raise click.ClickException(reason)


async def _send(
    url: str, token: str | None, method: str, name: str, body: bytes, seconds_max: float
) -> "Response":
    from trinamo.client.aws.credentials import DiscoveredCredentials, plain_keys
    from trinamo.client.aws.destination import DEFAULT_REGION, at_url
    from trinamo.client.network.blocking import Blocking
    from trinamo.client.network.http_client import HttpClient
    from trinamo.model.requests.signing import sign, stamp

    machine = Blocking()
    http = HttpClient(machine, keep=False, scheduler=machine)
    origin = at_url(url, None, None, machine).tables
    path = f"{urlsplit(url).path}/_trinamo/{quote(name, safe='/?=&%')}"
    headers = {"host": str(origin), "content-type": "application/json"}
    if token:
        headers["authorization"] = f"Bearer {token}"
    response = await http.exchange(origin, headers, body, method=method, path=path, seconds_max=seconds_max)
    if response.status != 401 or token is not None or plain_keys() is None:
        return response
    credentials = await DiscoveredCredentials(machine, http).credentials()
    signed = sign(headers, body, credentials, DEFAULT_REGION, stamp(machine.wall()), method=method, path=path)
    return await http.exchange(origin, signed, body, method=method, path=path, seconds_max=seconds_max)
