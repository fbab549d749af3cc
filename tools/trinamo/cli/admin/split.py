"""`trinamo split`: splits a partition of a table or of a global index in a running cluster."""

import json
from typing import Final

import click

from trinamo.base.nesting import load_json
from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples
from trinamo.server.control.keys import typed_key

WAIT_S: Final = 30.0


@click.command(
    epilog=examples("trinamo split orders", """trinamo split orders --key '{"customer": "bob"}'""")
)
@click.argument("table")
@click.option("--key", metavar="JSON", help="Split before this key, instead of in the middle.")
@click.option("--index", metavar="NAME", help="Split a partition of this GSI instead.")
@click.option("--account", help="The table's account, if several tables have that name.")
@click.option("--region", help="The table's Region, if several tables have that name.")
@cluster_options
def split(
    table: str,
    key: str | None,
    index: str | None,
    account: str | None,
    region: str | None,
    url: str,
    token: str | None,
) -> None:
    """Split the largest partition of TABLE in two while requests continue.

    As on AWS, the table's stream continues in new shards that refer to their parent shard.
    """
    given = {"table": table, "index": index, "account": account, "region": region}
    body: dict[str, object] = {name: value for name, value in given.items() if value is not None}
    if key is not None:
        try:
            body["key"] = typed_key(load_json(key, json.loads), click.UsageError)
        except json.JSONDecodeError as error:
            raise click.UsageError(f"--key is not JSON: {error}") from None
    late = f"the split is not complete after {WAIT_S:g} s; it continues in the background"
    found = control_request(url, token, "POST", "split", body, seconds_max=WAIT_S, late=late)["partitions"]
    click.echo("split into " + " and ".join(f"partition {each['id']}" for each in found))
