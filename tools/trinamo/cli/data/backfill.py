"""`trinamo backfill`: changes the items that match a filter, while other programs use the table."""

from typing import TYPE_CHECKING, Any, Final

import click

from trinamo.base.text import printable
from trinamo.cli.common.examples import examples
from trinamo.cli.common.expressions import UPDATE, RequestExpressions
from trinamo.cli.common.output import is_interactive, json_option, print_json, progress
from trinamo.cli.common.target import Target, complete_table, target_options
from trinamo.cli.data.item import parse_expression, reading_expression
from trinamo.item_files.values import Item, display_item, to_plain_json

if TYPE_CHECKING:
    from trinamo.cli.common.service import Service
    from trinamo.client import Backfill, Raw

_ALIKE_MAX: Final = 10
_RESUME: Final = "run the same command to change the remaining items"


@click.command(
    epilog=examples(
        "trinamo backfill orders 'SET settled = if_not_exists(settled, paid) REMOVE paid' --filter 'attribute_exists(paid)' --dry-run",
        """trinamo backfill orders 'SET currency = "USD"' --filter 'attribute_not_exists(currency)' --rate 500""",
    )
)
@click.argument("table", shell_complete=complete_table)
@click.argument("changes")
@click.option(
    "--filter",
    "condition",
    metavar="CONDITION",
    help="Change the items that match this condition. It is required, and CHANGES must make it false.",
)
@click.option(
    "--dry-run", is_flag=True, help="Write nothing. Show the count, some differences and the capacity units."
)
@click.option(
    "--rate",
    type=click.IntRange(1),
    metavar="N",
    help="Use at most N updates and N read units per second. [default: no limit]",
)
@click.option(
    "--segments",
    type=click.IntRange(1, 64),
    default=4,
    show_default=True,
    help="The number of parallel scan segments.",
)
@click.option("--dynamodb-json", is_flag=True, help='Expressions may have DynamoDB JSON, such as {"N": "1"}.')
@json_option
@target_options
def backfill(
    table: str,
    changes: str,
    condition: str | None,
    dynamodb_json: bool,
    as_json: bool,
    target: Target,
    **options: Any,
) -> None:
    """Change each item that matches --filter exactly once, while the table is in use.

    CHANGES is an update expression with literal values, as in `trinamo item update`. No concurrent write is lost, and no
    deleted item returns. To resume an interrupted backfill, run the same command. The exit status is 1 if an item
    cannot be changed.
    """
    from trinamo.cli.common.conditions import read_filter, read_guard
    from trinamo.cli.data.query import items, settle_doubts
    from trinamo.cli.data.table import describe_table

    if condition is None:
        raise click.UsageError(
            "a backfill needs a --filter that the changes make false, such as 'attribute_exists(old)'"
            " or 'attribute_not_exists(new)', so that no item is changed twice"
        )
    expressions = RequestExpressions(dynamodb_json=dynamodb_json)
    try:
        update = parse_expression(expressions, changes, UPDATE)
    except click.UsageError as error:
        if "invalid syntax, at '*" in error.message or "invalid syntax, at '/" in error.message:
            advice = "DynamoDB can only add and subtract, so use `Table.backfill` of the Python client"
            raise click.UsageError(f"{error.message}; {advice}") from None
        raise
    with reading_expression(condition):
        doubts = read_filter(RequestExpressions(dynamodb_json=dynamodb_json), condition).doubts
        guard = read_guard(expressions, condition).expression
    service = target.open(table)
    total = describe_table(service, table).get("ItemCount") or None
    if doubts:
        settle_doubts(
            doubts, lambda each: items(service, "Scan", each), {"TableName": table}, lambda: iter(())
        )
    options |= {"changes": _raw(expressions, update), "filter": _raw(expressions, guard)}
    try:
        result = _run(service, target, table, total, options)
    except ValueError as error:
        raise click.UsageError(expressions.explain(str(error))) from None
    # If all items fail alike, the changes are wrong, and a list would only hide the line that says so.
    has_one_cause = not result.changed and len({each.error for each in result.failures}) == 1
    if not (has_one_cause and result.failed > _ALIKE_MAX and is_interactive(as_json)):
        _show(table, result, as_json)
    if result.failed:
        first = result.failures[0]
        raise click.ClickException(
            f"{result.failed:,} of the items cannot be changed, such as {display_item(_stored(first.key))}:"
            f" {expressions.explain(first.error or '')}"
        )


def _raw(expressions: RequestExpressions, text: str) -> "Raw":
    from trinamo.client.expressions import Raw, Stored

    members = expressions.members_of({"Expression": text})
    values = {key: Stored(each) for key, each in members.get("ExpressionAttributeValues", {}).items()}
    return Raw(text, members.get("ExpressionAttributeNames", {}), values)


def _run(
    service: "Service", target: Target, table: str, total: int | None, options: dict[str, Any]
) -> "Backfill":
    import trio

    from trinamo.client import BackfillIncomplete, Client, ClientError, Policy, SystemEnvironment
    from trinamo.client.connection import over_http

    url = f"aws://{target.aws}" if target.aws is not None else service.url
    credentials = None if service.is_aws or target.profile else service.credentials
    scanned = 0

    def report(so_far: "Backfill") -> None:
        nonlocal scanned
        advance(so_far.scanned - scanned)
        scanned = so_far.scanned

    async def run() -> "Backfill":
        environment = SystemEnvironment()
        async with over_http(
            url, environment, credentials, service.region, target.profile, configured=False
        ) as transport:
            client = Client(transport, environment, Policy(tries_max=30, pause_s=0.05))  # outlasts a restart
            return await client.table(table).backfill(**options, on_progress=report)

    try:
        with progress(f"backfill {table}", total, unit="items") as advance:
            return trio.run(run)
    except BackfillIncomplete as incomplete:
        return incomplete.result
    except ClientError as error:
        raise click.ClickException(f"{error} ({_RESUME})") from None
    except (KeyboardInterrupt, BaseExceptionGroup) as error:
        if isinstance(error, BaseExceptionGroup) and error.subgroup(KeyboardInterrupt) is None:
            raise
        click.echo(f"trinamo: interrupted; {_RESUME}", err=True)
        raise click.Abort from None


def _show(table: str, result: "Backfill", as_json: bool) -> None:
    shown = (*result.examples, *result.failures) if result.is_dry_run else result.failures
    if is_interactive(as_json):
        for each in shown:
            change = f"{display_item(_stored(each.old)):.200} -> {display_item(_stored(each.new)):.200}"
            click.echo(printable(f"{display_item(_stored(each.key))}: {each.error or change}"))
        click.echo(printable(f"{table}: {result.summary}"))
        return
    for each in shown:
        parts = {"error": each.error} if each.error else {"old": each.old, "new": each.new}
        click.echo(to_plain_json(_stored({"key": each.key, **parts})))
    counts = ("scanned", "changed", "failed", "read_units", "write_units")
    print_json(
        {"table": table, "dry_run": result.is_dry_run} | {name: getattr(result, name) for name in counts}
    )


def _stored(values: dict[str, Any]) -> Item:
    from trinamo.client.codec.codec import codec_for

    return codec_for().item(values)
