"""Requests to the control API of a running cluster, `/_trinamo/`. A failure is one line for the user."""

import math
import os
from collections.abc import Callable
from contextlib import nullcontext, suppress
from typing import Any, Final

import click
from click.core import ParameterSource

from trinamo.cli.common.configured import check_endpoint
from trinamo.cli.common.output import outlasting_ctrl_c, warn
from trinamo.cli.common.target import endpoint_option

SECONDS_MAX: Final = 30.0
_VERSION_MAX_S: Final = 2.0
_COMPARED: Final = "trinamo.release_compared"

Command = Callable[..., Any]


def cluster_options(command: Command) -> Command:
    """Give a command the options `--endpoint` and `--token`, which name the cluster."""
    command = click.option(
        "--token",
        envvar="TRINAMO_CONTROL_TOKEN",
        show_envvar=True,
        help="The cluster's control token, as set with `trinamo dev --control-token`.",
    )(command)
    return endpoint_option("url")(command)


def given_in_group[T](name: str, own: T) -> T:
    """Return the value of an option that may also come before the verb, as in `nodes --endpoint URL add`."""
    context = click.get_current_context()
    if context.parent is None or context.get_parameter_source(name) == ParameterSource.COMMANDLINE:
        return own
    inherited: T = context.parent.params[name]
    return inherited


def _check_cluster(url: str) -> None:
    """Apply `check_endpoint` to a command with `cluster_options`."""
    context = click.get_current_context(silent=True)
    if context is None:
        return
    source = context.get_parameter_source("url")
    if context.parent and context.parent.get_parameter_source("url") == ParameterSource.COMMANDLINE:
        return  # as in `nodes --endpoint URL add`
    check_endpoint(url, source, None)


def control_request(
    url: str,
    token: str | None,
    method: str,
    name: str,
    body: dict[str, Any] | None = None,
    *,
    seconds_max: float | None = SECONDS_MAX,
    late: str = "",
    work: str = "the change",
) -> Any:
    """Return the answer to a request under `/_trinamo/`. Raises `click.ClickException`, also if there is none in time.

    `late` is the error if the request was sent, and its answer takes too long. `work` is what goes on after Ctrl-C.
    If the cluster asks for a signature, the request is sent again with the user's credentials.
    """
    from trinamo.client.control import ControlClient, ControlRefused
    from trinamo.client.errors import NoCredentials
    from trinamo.client.network.transport import TimedOut

    _check_cluster(url)
    if method != "GET" and name in ("reset", "restore", "clock") and "account" not in (body or ()):
        _refuse_in_sandbox(name)
    try:
        with nullcontext() if method == "GET" else outlasting_ctrl_c(work):
            answer = ControlClient(url, seconds_max or math.inf).request(method, name, body, token)
    except (ControlRefused, ConnectionError, NoCredentials) as error:
        if str(error).startswith("there is no /_trinamo/"):
            _warn_of_other_release(url)
        from trinamo.cli.common.service import START_A_SERVER, is_not_listening

        if is_not_listening(error):
            raise click.ClickException(f"no cluster responds at {url}: {START_A_SERVER}") from None
        is_late = late and isinstance(error.__cause__, TimedOut)
        raise click.ClickException(late if is_late else str(error)) from None
    _warn_of_other_release(url)
    return answer


def _refuse_in_sandbox(command: str) -> None:
    """The subprocess of a test expects to reach only its sandbox, but a control request has no key."""
    from trinamo.gateway.http.keyring import SANDBOX_KEY_PREFIX

    if os.environ.get("AWS_ACCESS_KEY_ID", "").startswith(SANDBOX_KEY_PREFIX):
        raise click.ClickException(
            f"AWS_ACCESS_KEY_ID is the key of a sandbox, but {command} would change the whole server: "
            "unset that variable if you mean to"
        )


def _warn_of_other_release(url: str) -> None:
    """Warn once in a command. It goes on, because a rolling upgrade needs commands for the nodes of both releases."""
    from trinamo.client.control import ControlClient

    context = click.get_current_context(silent=True)
    if context is None or context.meta.get(_COMPARED):
        return
    context.meta[_COMPARED] = True
    with suppress(ConnectionError):  # the command may have stopped that node
        if problem := ControlClient(url, _VERSION_MAX_S).mismatch("this command"):
            warn(problem)
