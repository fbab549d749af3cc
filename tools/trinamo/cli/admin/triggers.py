"""`trinamo triggers`: lists the triggers of a running cluster, and unblocks them."""

from collections.abc import Mapping, Sequence
from typing import Any

import click

from trinamo.base.shell import command_line
from trinamo.base.text import printable
from trinamo.cli.common.control import cluster_options, control_request, given_in_group
from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import is_interactive, json_option, print_json, print_table, tell_terminal

_account_option = click.option(
    "--account", help="The trigger's account or sandbox, if several have that name."
)


@click.group(invoke_without_command=True, epilog=examples("trinamo triggers", "trinamo triggers --json"))
@json_option
@cluster_options
@click.pass_context
def triggers(context: click.Context, as_json: bool, url: str, token: str | None) -> None:
    """List the triggers of a running cluster and what blocks them, or skip a record."""
    if context.invoked_subcommand is not None:
        return
    found = control_request(url, token, "GET", "triggers")["triggers"]
    if not is_interactive(as_json):
        for trigger in found:
            print_json(trigger)
        return
    if not found:
        click.echo("The cluster has no triggers. Start it with --function or --trigger.")
        return
    places = [name for name in ("account", "region") if len({each[name] for each in found}) > 1]
    columns = ["name", "table", *places, "records", "filtered", "discarded", "failures"]
    print_table([*columns, "state"], ([*(each[name] for name in columns), _state(each)] for each in found))
    for trigger in found:
        _explain(
            trigger["name"], trigger["account"] if "account" in places else None, trigger.get("blocked", ())
        )


def _state(trigger: Mapping[str, Any]) -> str:
    if not trigger["enabled"]:
        return "disabled"
    return "blocked" if trigger.get("blocked") else "no stream" if trigger.get("lacks_stream") else "running"


def _explain(name: str, account: str | None, blocked: Sequence[Mapping[str, Any]]) -> None:
    """Print what blocks each shard of a trigger, and the command for the next step."""
    from trinamo.server.triggers.blockages import blockage_text

    options = [] if account is None else ["--account", account]
    context = click.get_current_context()
    for each in filter(None, (context, context.parent)):
        if each.get_parameter_source("url") == click.core.ParameterSource.COMMANDLINE:
            options += ["--endpoint", each.params["url"]]
            break
    for shard in blocked:
        click.echo(f"{printable(name)}: {blockage_text(shard)}")
        if shard["record"]:
            goal, words = "To skip it", ["skip", name, shard["record"]["eventID"]]
        elif shard["invoked"]:
            goal, words = "To find the record", ["bisect", name]
        else:
            continue
        click.echo(printable(f"  {goal}: {command_line(['trinamo', 'triggers', *words, *options])}"))


def _request(verb: str, url: str, token: str | None, **members: str | None) -> Any:
    url, token = given_in_group("url", url), given_in_group("token", token)
    body = {name: value for name, value in members.items() if value is not None}
    work = "the skip" if verb == "skip" else "the bisection"
    return control_request(url, token, "POST", f"triggers/{verb}", body, seconds_max=None, work=work)


@triggers.command(epilog=examples("trinamo triggers bisect orders-Totals"))
@click.argument("trigger")
@_account_option
@json_option
@cluster_options
def bisect(trigger: str, account: str | None, as_json: bool, url: str, token: str | None) -> None:
    """Find the record that blocks TRIGGER.

    As with BisectBatchOnFunctionError, the failing batch is split until one record fails alone. The function processes the
    records before that one.
    """
    blocked = _request("bisect", url, token, trigger=trigger, account=account)["blocked"]
    if not is_interactive(given_in_group("as_json", as_json)):
        for shard in blocked:
            print_json(shard)
    elif blocked:
        _explain(trigger, account, blocked)
    else:
        click.echo(printable(f"{trigger} is no longer blocked."))


@triggers.command(epilog=examples("trinamo triggers skip orders-Totals 7de3041dd709b024af6f29e4fa13d34c"))
@click.argument("trigger")
@click.argument("event_id", required=False, metavar="EVENT_ID")
@_account_option
@cluster_options
def skip(trigger: str, event_id: str | None, account: str | None, url: str, token: str | None) -> None:
    """Skip the record that blocks TRIGGER, and print it as JSON.

    The function gets the record once more, alone. If that call fails, the record is discarded, and the trigger's on-failure
    destination is told. No other record is skipped.
    """
    if event_id is None:
        raise click.UsageError(
            "a skip needs the record's EVENT_ID: `trinamo triggers` shows it, or the command that finds it"
        )
    answer = _request("skip", url, token, trigger=trigger, record=event_id, account=account)
    print_json(answer["skipped"])
    told = ", and told the on-failure destination" if answer["on_failure"] else ""
    tell_terminal(f"Skipped the record {event_id}{told}.")
