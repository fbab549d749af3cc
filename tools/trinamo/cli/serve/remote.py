"""The options of `trinamo dev` that name another endpoint."""

from collections.abc import Collection
from typing import Any, Final

import click
from click.core import ParameterSource

from trinamo.cli.serve.settings import Setting

REMOTE_OPTIONS: Final = (
    click.option(
        "--upstream",
        metavar="URL|aws://REGION",
        help="Forward requests to this endpoint instead of running nodes. Uses your AWS credentials.",
    ),
    click.option(
        "--allow-writes",
        is_flag=True,
        help="With an --upstream on another machine: also allow changes to tables that this run did not create.",
    ),
    click.option(
        "--compare",
        metavar="URL|aws://REGION",
        help="Also send each request to this endpoint, using temporary tables, and report responses that differ.",
    ),
)


def read_remote(upstream: str | None, compare: str | None, allow_writes: bool) -> dict[str, Any]:
    """Return the fields of `Config`. Raises `ValueError`."""
    if upstream is not None:
        options = click.get_current_context().command.params
        names = [each.name for each in options if isinstance(each, Setting) and each.needs_nodes]
        _refuse([*names, "compare"], "needs Trinamo's own nodes, so it cannot be used with --upstream")
        return {"upstream": _remote("--upstream", upstream, allow_writes=allow_writes), "shared": True}
    if allow_writes:
        raise ValueError("--allow-writes needs --upstream; --compare uses only temporary tables")
    if compare is not None:
        _refuse(
            {"data", "processes"}, "does not work with --compare, which needs an empty cluster in one process"
        )
        _refuse(
            {"transaction_conflicts"}, "does not work with --compare, which performs one request at a time"
        )
        return {"compare": _remote("--compare", compare, temporary=True), "shared": True}
    return {}


def _refuse(names: Collection[str | None], reason: str) -> None:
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
