"""`trinamo nodes`: lists, adds and removes the nodes of a running cluster."""

from collections import Counter

import click

from trinamo.cli.common.control import cluster_options, control_request, given_in_group
from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import is_interactive, json_option, print_json, print_table, warn


@click.group(invoke_without_command=True, epilog=examples("trinamo nodes", "trinamo nodes --json"))
@json_option
@cluster_options
@click.pass_context
def nodes(context: click.Context, as_json: bool, url: str, token: str | None) -> None:
    """List the nodes of a running cluster, or add and remove nodes."""
    if context.invoked_subcommand is not None:
        return
    found = control_request(url, token, "GET", "cluster")
    for problem in found.get("problems", ()):
        warn(problem)
    replicas = Counter(each["node"] for route in found["partitions"] for each in route["replicas"])
    leaders = Counter(route["leader"] for route in found["partitions"])
    listed = [
        {**node, "replicas": replicas[node["id"]], "leads": leaders[node["id"]]} for node in found["nodes"]
    ]
    if not is_interactive(as_json):
        for node in listed:
            print_json(node)
        return
    by_hand = any(node["address"] for node in listed)  # the nodes of `trinamo dev` have no addresses
    rows = [
        (
            node["id"],
            "alive" if node["alive"] else "crashed",
            node["state"],
            str(node["replicas"]),
            str(node["leads"]),
            node["storage_engine"] or "",
            *([node["address"]] if by_hand else ()),
        )
        for node in listed
    ]
    columns = ["node", "process", "state", "replicas", "leads", "storage engine"]
    print_table([*columns, *(["address"] if by_hand else ())], rows)


@nodes.command(epilog=examples("trinamo nodes add"))
@cluster_options
def add(url: str, token: str | None) -> None:
    """Add a node. It takes over its share of the replicas while requests continue."""
    url, token = given_in_group("url", url), given_in_group("token", token)
    click.echo(control_request(url, token, "POST", "nodes", {})["node"])


@nodes.command(epilog=examples("trinamo nodes add", "trinamo nodes remove n4"))
@click.argument("node")
@cluster_options
def remove(node: str, url: str, token: str | None) -> None:
    """Remove NODE. Its replicas first move to the other nodes while requests continue, which takes longer for large tables."""
    url, token = given_in_group("url", url), given_in_group("token", token)
    control_request(url, token, "DELETE", f"nodes/{node}", seconds_max=None, work=f"the removal of {node}")
    click.echo(f"removed {node}")
