"""The options of `trinamo dev` that name another endpoint."""

from collections.abc import Callable, Collection
from typing import Any, Final, TypeVar

import click
from click.core import ParameterSource

F = TypeVar("F", bound=Callable[..., Any])

NEED_NODES: Final = frozenset(
    [
        "data",
        "durability",
        "history_bytes",
        "kinesis_endpoint",
        "mode",
        "nodes",
        "partition_limit",
        "partitions",
        "processes",
        "replace_after",
        "replicas",
        "s3",
        "shard_hours",
        "split_bytes",
        "split_heat",
        "spread_leaders",
        "stream_bytes",
        "throttling",
        "transport",
        "wording",
    ]
)
"""The parameters of `trinamo dev` that are refused with `--upstream`."""

_OPTIONS: Final = (
    click.option(
        "--upstream",
        metavar="URL|aws://REGION",
        help="Run no nodes: forward requests to this engine, with the credentials of your environment.",
    ),
    click.option(
        "--allow-writes",
        is_flag=True,
        help="With an --upstream that is not on this machine: also change tables that this run has not created.",
    ),
    click.option(
        "--compare",
        metavar="URL|aws://REGION",
        help="Send each request to this endpoint too, in temporary tables, and report the answers that differ.",
    ),
)


def remote_options(command: F) -> F:
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def read_remote(upstream: str | None, compare: str | None, allow_writes: bool) -> dict[str, Any]:
    """Return the fields of `Config`. Raises `ValueError`."""
    if upstream is not None:
        _refuse(NEED_NODES | {"compare"}, "needs Trinamo's own nodes, and with --upstream there are none")
        return {"upstream": _remote("--upstream", upstream, allow_writes=allow_writes)}
    if allow_writes:
        raise ValueError("--allow-writes needs --upstream; --compare only uses tables of its own")
    if compare is not None:
        _refuse(
            {"data", "processes"}, "does not work with --compare, which begins without tables in one process"
        )
        return {"compare": _remote("--compare", compare, temporary=True)}
    return {}


def _refuse(names: Collection[str], reason: str) -> None:
    context = click.get_current_context()
    for parameter in context.command.params:
        name = parameter.name or ""
        if name in names and context.get_parameter_source(name) is not ParameterSource.DEFAULT:
            raise ValueError(f"{parameter.opts[0]} {reason}")


def _remote(flag: str, target: str, **settings: Any) -> Any:
    from trinamo.server.remote import Remote

    try:
        return Remote(target=target, **settings)
    except ValueError as error:
        raise ValueError(f"{flag} {error}") from None
