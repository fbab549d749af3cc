"""`trinamo split`: splits a partition of a table or of a global index in a running cluster."""

import json
from typing import Final

import click

from trinamo.cli.common.control import cluster_options, control_request
from trinamo.cli.common.examples import examples

WAIT_S: Final = 30.0


@click.command(
    epilog=examples("trinamo split orders", """trinamo split orders --key '{"customer": {"S": "bob"}}'""")
)
@click.argument("table")
@click.option("--key", metavar="JSON", help="Split before this key, instead of in the middle.")
@click.option("--index", metavar="NAME", help="Split a partition of this GSI instead.")
@cluster_options
def split(table: str, key: str | None, index: str | None, url: str, token: str | None) -> None:
    """Split the largest partition of TABLE in two while requests continue.

    As on AWS, the table's stream continues in new shards that refer to their parent shard.
    """
    body: dict[str, object] = {"table": table}
    if key is not None:
        try:
            body["key"] = json.loads(key)
        except json.JSONDecodeError as error:
            raise click.UsageError(f"--key is not JSON: {error}") from None
    if index is not None:
        body["index"] = index
    late = f"the split is not complete after {WAIT_S:g} s; it continues in the background"
    found = control_request(url, token, "POST", "split", body, seconds_max=WAIT_S, late=late)["partitions"]
    click.echo("split into " + " and ".join(f"partition {each['id']}" for each in found))
