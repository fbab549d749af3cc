"""The options of `trinamo dev`, as a set that other commands can have too: `@dev_options`.

Such a command passes their values to `read_dev_server`. An option that `Config` has under the same name is declared only here.
"""

from collections.abc import Callable
from typing import Any, Final

import click

from trinamo.cli.common.parameters import parameter_option
from trinamo.cli.common.prices import prices_option
from trinamo.cli.common.sections import Sections
from trinamo.cli.common.sizes import SIZE
from trinamo.cli.serve.csv_seeds import InitPath, types_callback
from trinamo.cli.serve.remote import REMOTE_OPTIONS
from trinamo.cli.serve.server import (
    auth_option,
    control_token_option,
    data_option,
    durability_option,
    history_bytes_option,
    partition_limit_option,
    s3_option,
    throttling_option,
    transaction_conflicts_option,
)
from trinamo.cli.serve.settings import setting

CHAOS_RATE: Final = 0.05

DEV_SECTIONS: Final[Sections] = {
    "Common options": ("--port", "--host", "--data", "--init", "--region", "--shared", "--log"),
    "Templates, triggers and other services": (
        "--parameter", "--types", "--update-tables", "--function", "--trigger", "--s3", "--kinesis-endpoint"
    ),
    "Behave like AWS": ("--mode", "--throttling", "--partition-limit", "--transaction-conflicts", "--wording"),
    "Find bugs and waste": ("--chaos", "--chaos-rate", "--seed", "--advice", "--prices"),
    "Access": ("--auth", "--control-token", "--cors", "--allowed-host", "--tcp-port"),
    "Use another backend": ("--upstream", "--allow-writes", "--compare"),
    "Nodes and partitions": (
        "--nodes", "--replicas", "--partitions", "--processes", "--spread-leaders", "--transport",
        "--durability", "--split-bytes", "--split-heat", "--replace-after",
    ),
    "Limits": ("--memory", "--history-bytes", "--stream-bytes", "--shard-hours"),
}  # fmt: skip

_OPTIONS: Final = (
    click.option(
        "--host",
        "hosts",
        metavar="ADDRESS",
        multiple=True,
        help="The address to listen on. May be repeated. [default: loopback]",
    ),
    click.option(
        "--port",
        type=click.IntRange(0, 65_535),
        metavar="PORT",
        default=8000,
        show_default=True,
        help="The port to listen on. 0 picks a free port.",
    ),
    click.option(
        "--tcp-port",
        metavar="PORT",
        type=click.IntRange(0, 65_535),
        help="Also serve trinamo.client at tcp://HOST:PORT, which is faster than HTTP. 0 picks a free port.",
    ),
    setting("--nodes", type=int, show_default=True, help="The number of nodes in a new cluster."),
    setting(
        "--replicas",
        type=int,
        show_default=True,
        help="Replicas per partition in a new cluster: 3 or 5. With fewer nodes, each node holds one replica.",
    ),
    setting("--partitions", type=int, show_default=True, help="The number of partitions in each new table."),
    click.option(
        "--init",
        type=InitPath(),
        multiple=True,
        help="At startup, create the tables and items that this file or directory defines. Accepts CloudFormation,"
        " SAM, CDK, Serverless, Terraform, NoSQL Workbench, dynamodump and DynamoDB API JSON. May be repeated."
        " To load items into a table named orders, add --init orders.csv, or --init orders=FILE for any CSV or JSON file.",
    ),
    click.option(
        "--region",
        metavar="REGION",
        help="The Region for tables whose template names none. Without this flag, Trinamo tries AWS_REGION,"
        " AWS_DEFAULT_REGION, and the Region that the --data directory remembers."
        " `trinamo dev` then tries your AWS profile. The last resort is us-east-1.",
    ),
    click.option(
        "--types",
        multiple=True,
        callback=types_callback,
        metavar="NAME=TYPE,…",
        help="The types of the columns that are not strings, in the CSV files of --init: price=N,active=BOOL."
        " TABLE.NAME is the column of one table. May be repeated.",
    ),
    parameter_option,
    setting(
        "--update-tables",
        is_flag=True,
        help="With --data: change existing tables to match --init, such as by adding a GSI. Changes that would lose data are only reported.",
    ),
    click.option(
        "--function",
        "functions",
        multiple=True,
        metavar="NAME[=HANDLER|URL]",
        help="Send stream records to a Lambda function that --init declares. Runs its Python or Node.js handler, or the one you name, such as app.handler. Other languages need a URL. May be repeated.",
    ),
    click.option(
        "--shared", is_flag=True, help="Give all clients the same tables, whatever their account and Region."
    ),
    setting("--spread-leaders", is_flag=True, help="Spread the partition leaders across all nodes."),
    data_option,
    durability_option,
    history_bytes_option,
    setting(
        "--transport",
        type=click.Choice(["memory", "tcp"]),
        show_default=True,
        help="The network between the nodes: in-memory channels, or TCP on loopback.",
    ),
    setting(
        "--processes",
        is_flag=True,
        help="Run each node in its own process, to use several CPU cores. All nodes share the port.",
    ),
    setting(
        "--mode",
        type=click.Choice(["settled", "realistic"]),
        show_default=True,
        help="settled: every read sees all acknowledged writes. realistic: eventually consistent reads may be stale, as on AWS.",
    ),
    throttling_option,
    partition_limit_option,
    transaction_conflicts_option,
    click.option(
        "--chaos",
        is_flag=True,
        help="Randomly inject behavior that occurs on AWS, such as short pages, unprocessed items, stale reads and lost responses.",
    ),
    click.option(
        "--chaos-rate",
        type=float,
        metavar="FRACTION",
        help=f"The fraction of requests that --chaos tries to disturb, from 0 to 1. [default: {CHAOS_RATE}]",
    ),
    setting(
        "--seed",
        "chaos_seed",
        type=int,
        needs_nodes=False,
        help="The seed for --chaos and faults. The same seed and requests give the same random choices. [default: random]",
    ),
    click.option(
        "--advice", is_flag=True, help="Look for mistakes and waste in requests. `trinamo advise` shows them."
    ),
    setting(
        "--shard-hours",
        type=float,
        show_default=True,
        help="The hours after which a stream shard closes and a child shard takes over.",
    ),
    setting(
        "--stream-bytes",
        type=SIZE,
        show_default=True,
        help="The total size of stream records across all replicas. Above it, the oldest records are dropped before their 24 hours end.",
    ),
    setting(
        "--split-bytes",
        type=SIZE,
        show_default=True,
        help="Split a partition when the total size of its items exceeds this size.",
    ),
    setting(
        "--split-heat",
        type=int,
        metavar="WRITES",
        help="Split a partition that exceeds this many writes per second, or three times as many reads, for 10 seconds."
        " [default: never; --partition-limit in realistic mode or with --throttling]",
    ),
    setting(
        "--replace-after",
        "replace_after_s",
        metavar="SECONDS",
        type=float,
        show_default=True,
        help="When a node has been down this long, rebuild its replicas on other nodes.",
    ),
    setting(
        "--memory",
        type=SIZE,
        show_default=True,
        needs_nodes=False,
        help="The memory for requests and responses across all connections. When it is full, requests wait and then fail with HTTP 503.",
    ),
    auth_option,
    click.option(
        "--cors",
        multiple=True,
        metavar="ORIGIN",
        help="Also accept requests from web pages at this origin, or at any origin with *. May be repeated. [default: pages on this machine]",
    ),
    click.option(
        "--allowed-host",
        "allowed_hosts",
        multiple=True,
        metavar="NAME",
        help="A host name that browsers may use for the server. IP addresses, localhost and names without a dot are always allowed. May be repeated.",
    ),
    click.option(
        "--log",
        type=click.Choice(["requests"]),
        help="Log each request to stderr. Without --processes, also print a summary on exit.",
    ),
    setting(
        "--wording",
        type=click.Choice(["older", "newer", "dynamodb-local"]),
        show_default=True,
        envvar="TRINAMO_WORDING",
        show_envvar=True,
        help="DynamoDB changed many error messages in 2026. Choose the older or the newer messages. dynamodb-local: the newer"
        " ones, but DynamoDB Local's for a table that already exists.",
    ),
    click.option(
        "--trigger",
        "triggers",
        multiple=True,
        metavar="TABLE=HANDLER|URL",
        help="Send a table's changes as Lambda events to a Python or Node.js handler, such as app.handler, or to a URL. Also accepts a JSON file that defines triggers. May be repeated.",
    ),
    setting(
        "--kinesis-endpoint",
        metavar="URL",
        help="The Kinesis endpoint for tables that have a Kinesis streaming destination.",
    ),
    s3_option,
    prices_option,
    control_token_option,
    *REMOTE_OPTIONS,
)


def dev_options[F: Callable[..., Any]](command: F) -> F:
    for option in reversed(_OPTIONS):
        command = option(command)
    return command
