"""`trinamo triggers`: lists the triggers of a running cluster, unblocks them, and replays their discarded records."""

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
    """List the triggers of a running cluster, what blocks them, and what they have discarded."""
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
        account = trigger["account"] if "account" in places else None
        _explain(trigger["name"], account, trigger.get("blocked", ()))
        _list_discarded(trigger, account)


def _state(trigger: Mapping[str, Any]) -> str:
    if not trigger["enabled"]:
        return "disabled"
    return "blocked" if trigger.get("blocked") else "no stream" if trigger.get("lacks_stream") else "running"


def _explain(name: str, account: str | None, blocked: Sequence[Mapping[str, Any]]) -> None:
    """Print what blocks each shard of a trigger, and the command for the next step."""
    from trinamo.server.triggers.blockages import blockage_text, next_step

    for shard in blocked:
        click.echo(f"{printable(name)}: {blockage_text(shard)}")
        if (step := next_step(name, shard)) is not None:
            verb, arguments = step
            _suggest("To skip it" if verb == "skip" else "To find the record", [verb, *arguments], account)


def _list_discarded(trigger: Mapping[str, Any], account: str | None) -> None:
    from trinamo.server.triggers.discards import record_text

    name, last = trigger["name"], trigger.get("last_discarded", ())
    for record in last:
        reason = record["error"] or record["condition"]
        click.echo(printable(f"{name}: {record_text(record)} was discarded: {reason}"))
    if last:
        count = trigger["replayable"]
        records = "it" if count == 1 else f"all {count:,}"
        _suggest(f"To see {records} with the images", ["discarded", name], account)
        _suggest(f"To deliver {records} again", ["replay", name], account)


def _suggest(goal: str, words: Sequence[str], account: str | None) -> None:
    options = [] if account is None else ["--account", account]
    context = click.get_current_context()
    for each in filter(None, (context, context.parent)):
        if each.get_parameter_source("url") == click.core.ParameterSource.COMMANDLINE:
            options += ["--endpoint", each.params["url"]]
            break
    click.echo(printable(f"  {goal}: {command_line(['trinamo', 'triggers', *words, *options])}"))


def _request(verb: str, url: str, token: str | None, **members: str | None) -> Any:
    url, token = given_in_group("url", url), given_in_group("token", token)
    body = {name: value for name, value in members.items() if value is not None}
    method = "GET" if verb == "discarded" else "POST"
    work = {"bisect": "the bisection", "forget": "the change"}.get(verb, f"the {verb}")
    return control_request(url, token, method, f"triggers/{verb}", body, seconds_max=None, work=work)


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


@triggers.command(epilog=examples("trinamo triggers discarded orders-Totals"))
@click.argument("trigger")
@_account_option
@cluster_options
def discarded(trigger: str, account: str | None, url: str, token: str | None) -> None:
    """Print the records that TRIGGER has discarded.

    Each line is JSON, and has one record with its images, and the function's error.
    """
    for batch in _request("discarded", url, token, trigger=trigger, account=account)["discarded"]:
        for record in batch.pop("records"):
            print_json({"record": record, **batch})


@triggers.command(epilog=examples("trinamo triggers replay orders-Totals"))
@click.argument("trigger")
@_account_option
@cluster_options
def replay(trigger: str, account: str | None, url: str, token: str | None) -> None:
    """Deliver the discarded records of TRIGGER again.

    The function gets one record in each call, the oldest first. A record that fails again stays discarded.
    """
    answer = _request("replay", url, token, trigger=trigger, account=account)
    replayed, left = answer["replayed"], answer["left"]
    if left:
        reason = answer["error"] or "the trigger was stopped or reset"
        raise click.ClickException(
            printable(
                f"replayed {replayed:,} of {replayed + left:,} records, and `trinamo triggers` lists the rest: {reason}"
            )
        )
    click.echo(f"Replayed {replayed:,} {'record' if replayed == 1 else 'records'}.")


@triggers.command(epilog=examples("trinamo triggers forget orders-Totals"))
@click.argument("trigger")
@cluster_options
def forget(trigger: str, url: str, token: str | None) -> None:
    """Let snapshots ignore TRIGGER, which is gone for good.

    A data directory remembers the triggers of earlier starts, so that a snapshot loses none of their records. If a later
    start has TRIGGER again, it continues at its checkpoints.
    """
    _request("forget", url, token, trigger=trigger)
    tell_terminal(f"Snapshots now ignore the trigger {trigger}.")
