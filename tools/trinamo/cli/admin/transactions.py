"""`trinamo transactions`: lists the transactions in doubt of a running cluster."""

import click

from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import is_interactive, json_option, print_json, print_table


@click.command(epilog=examples("trinamo transactions", "trinamo transactions --json"))
@json_option
@cluster_options
def transactions(as_json: bool, url: str, token: str | None) -> None:
    """List the transactions that hold locks on items, oldest first.

    A transaction usually holds its locks for milliseconds. After a crash, the cluster may need seconds to finish the
    transaction. If its state is "committed", all of its writes are applied. Otherwise none are applied.
    """
    found = control_request(url, token, "GET", "transactions")["transactions"]
    if not is_interactive(as_json):
        for transaction in found:
            print_json(transaction)
        return
    if not found:
        click.echo("No transaction holds locks.")
        return
    rows = [
        (
            transaction["id"],
            f"{transaction['age_s']} s",
            transaction["state"],
            ", ".join(f"{table}: {count}" for table, count in transaction["locked"].items()),
        )
        for transaction in found
    ]
    print_table(["id", "age", "state", "locked items"], rows)
