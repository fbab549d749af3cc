"""`trinamo fault`: injects faults into a running cluster. There is one command for each verb of `trinamo.faults.verbs`."""

import json
from typing import Any, Final

import click

from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.faults.verbs import EVENT_NAMES, KNOWN, NETWORK_DELAY, VERBS, Kind

_FIELD_HELP: Final = {
    "table": "The name or the ARN of a table.",
    "index": "The name of an index.",
    "operation": "An operation, such as PutItem.",
    "key": "The key of an item, in DynamoDB JSON.",
    "sandbox": "The id of a sandbox. The fault affects no other requests.",
    "probability": "The probability for each request or message. [default: 1]",
    "seed": "The seed of the random numbers, with --probability.",
    "count": "End the fault after it has fired so often.",
    "seconds": "End the fault after this time.",
    "error": "The error to answer with.",
    "reason": "The throttling reason to answer with.",
    "items": "The number of items.",
    "bytes": "The size in bytes.",
    "lag_ms": "The lag, in milliseconds.",
    "ms": "The delay, in milliseconds.",
    "node": "A node, such as n1.",
    "from": "The node that sends the message.",
    "to": "The node that receives the message.",
    "groups": "The groups of nodes: n1/n2,n3.",
}
_REGION_HELP: Final = {
    "region": "A Region, such as eu-west-1.",
    "from": "The Region in which the writes are made.",
    "to": "The Region that gets them.",
    "groups": "The groups of Regions: us-east-1/eu-west-1,eu-west-2.",
}
_TEXTS: Final = {"table", "index", "operation", "sandbox", "node", "region", "from", "to", "error", "reason"}
_WHOLE: Final = {"seed", "count", "items", "bytes"}


def _key(context: click.Context, parameter: click.Parameter, value: str | None) -> Any:
    if value is None:
        return None
    try:
        return json.loads(value)
    except ValueError:
        raise click.BadParameter('a key is in DynamoDB JSON, such as \'{"id": {"S": "a"}}\'') from None


def _groups(context: click.Context, parameter: click.Parameter, value: str | None) -> Any:
    return None if value is None else [group.split(",") for group in value.split("/")]


def _option(verb: str, field: str) -> click.Option:
    name = [f"--{field.replace('_', '-')}", field]
    helps = _FIELD_HELP | _REGION_HELP if VERBS[verb].kind is Kind.REGION else _FIELD_HELP
    help_ = "The node that becomes the leader." if (verb, field) == ("transfer", "to") else helps[field]
    if field == "key":
        return click.Option(name, callback=_key, help=help_)
    if field == "groups":
        return click.Option(name, callback=_groups, help=help_)
    kind: Any = str if field in _TEXTS else int if field in _WHOLE else float
    return click.Option(name, type=kind, help=help_)


def _command(verb: str, name: str) -> click.Command:
    fields = VERBS[verb].fields
    if verb == "delay":
        fields = tuple(dict.fromkeys([*fields, *VERBS[NETWORK_DELAY].fields]))

    @cluster_options
    def ask(url: str, token: str | None, **given: Any) -> None:
        body = {"verb": verb, **{field: value for field, value in given.items() if value is not None}}
        _show(control_request(url, token, "POST", "faults", body))

    epilog = examples(*(f"trinamo fault {example}" for example in VERBS[verb].examples))
    command = click.command(name.replace("_", "-"), help=VERBS[verb].summary, epilog=epilog)(ask)
    command.hidden = name in EVENT_NAMES
    command.params = [*(_option(verb, field) for field in fields), *command.params]
    return command


@click.group(
    epilog=examples(
        "trinamo fault throttle --table orders --probability 0.3",
        "trinamo fault list",
        "trinamo fault remove --all",
    )
)
def fault() -> None:
    """Inject faults into a running cluster, and end them."""


for _verb in KNOWN:
    for _name in {_verb, EVENT_NAMES.get(_verb, _verb)}:
        fault.add_command(_command(_verb, _name))


@fault.command("list", epilog=examples("trinamo fault list"))
@cluster_options
def list_(url: str, token: str | None) -> None:
    """List the active faults and how often each has fired."""
    _show(control_request(url, token, "GET", "faults"))


@fault.command(epilog=examples("trinamo fault throttle --count 3", "trinamo fault remove --all"))
@click.argument("ids", nargs=-1)
@click.option("--all", "every", is_flag=True, help="End all faults.")
@cluster_options
def remove(url: str, token: str | None, ids: tuple[str, ...], every: bool) -> None:
    """End faults. IDS are those that `list` shows."""
    if every == bool(ids):
        raise click.UsageError("give the ids of faults, or --all")
    for name in ("faults",) if every else [f"faults/{id_}" for id_ in ids]:
        _show(control_request(url, token, "DELETE", name))


@click.command(epilog=examples("trinamo clock", "trinamo clock --advance 1h30m"))
@click.option("--advance", help="By how much: 90s, 1h30m, 3d.")
@cluster_options
def clock(url: str, token: str | None, advance: str | None) -> None:
    """Show how far the cluster's clock is ahead of real time, or advance it."""
    if advance is None:
        _show(control_request(url, token, "GET", "clock"))
    else:
        _show(control_request(url, token, "POST", "clock", {"advance": advance}))


def _show(answer: Any) -> None:
    click.echo(json.dumps(answer))
