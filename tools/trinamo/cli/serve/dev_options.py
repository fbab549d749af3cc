"""The options of `trinamo dev`, as a set that other commands can have too: `@dev_options`.

Such a command passes their values to `read_dev_server`. An option that `Config` has under the same name is declared only here.
"""

from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, TypeVar

import click

from trinamo.cli.common.parameters import parameter_option
from trinamo.cli.common.prices import prices_option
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
)
from trinamo.cli.serve.settings import setting

F = TypeVar("F", bound=Callable[..., Any])

CHAOS_RATE: Final = 0.05

_OPTIONS: Final = (
    click.option(
        "--host",
        "hosts",
        multiple=True,
        help="The address to listen on. May be repeated. [default: loopback]",
    ),
    click.option(
        "--port", type=click.IntRange(0, 65_535), default=8000, show_default=True, help="0 picks a free port."
    ),
    click.option(
        "--tcp-port",
        type=click.IntRange(0, 65_535),
        help="Also serve trinamo.client at tcp://HOST:PORT, which is faster than HTTP. 0 picks a free port.",
    ),
    setting("--nodes", type=int, show_default=True, help="The number of nodes of a new cluster."),
    setting(
        "--replicas",
        type=int,
        show_default=True,
        help="The replicas of each partition in a new cluster: 3 or 5. With fewer nodes, each node has one.",
    ),
    setting("--partitions", type=int, show_default=True, help="The number of partitions of each new table."),
    click.option(
        "--init",
        type=click.Path(path_type=Path, exists=True),
        multiple=True,
        help="A file or directory with tables to create at the start: DynamoDB's JSON, also with items, or that of"
        " CloudFormation, SAM, CDK, Serverless, Terraform, NoSQL Workbench or dynamodump. May be repeated.",
    ),
    parameter_option,
    click.option(
        "--function",
        "functions",
        multiple=True,
        metavar="NAME=URL",
        help="The URL of a function in the files of --init: its event source mappings become triggers. May be repeated.",
    ),
    click.option(
        "--shared", is_flag=True, help="Ignore the account and region of requests: all see the same tables."
    ),
    setting("--spread-leaders", is_flag=True, help="Distribute the partitions' leaders over all nodes."),
    data_option,
    durability_option,
    history_bytes_option,
    setting(
        "--transport",
        type=click.Choice(["memory", "tcp"]),
        show_default=True,
        help="The network between the nodes: channels in memory, or TCP on loopback.",
    ),
    setting(
        "--processes",
        is_flag=True,
        help="Run each node in a process of its own, behind the same port. Uses several processors.",
    ),
    setting(
        "--mode",
        type=click.Choice(["settled", "realistic"]),
        show_default=True,
        help="settled: every read sees all acknowledged writes. realistic: eventually consistent reads may be stale, as on AWS.",
    ),
    throttling_option,
    partition_limit_option,
    click.option(
        "--chaos",
        is_flag=True,
        help="Now and then do what AWS may do: short pages, unprocessed items, stale reads, lost answers and more.",
    ),
    click.option(
        "--chaos-rate",
        type=float,
        metavar="SHARE",
        help=f"The share of requests that --chaos tries to disturb, from 0 to 1. [default: {CHAOS_RATE}]",
    ),
    setting(
        "--seed",
        "chaos_seed",
        type=int,
        needs_nodes=False,
        help="Makes the random choices of --chaos and of faults the same for the same requests. [default: random]",
    ),
    click.option(
        "--advice", is_flag=True, help="Look for mistakes and waste in requests. `trinamo advise` shows them."
    ),
    setting(
        "--shard-hours",
        type=float,
        show_default=True,
        help="The time after which a stream shard is closed and a child shard continues it.",
    ),
    setting(
        "--stream-bytes",
        type=int,
        show_default=True,
        help="The limit for stream records, all replicas together. Beyond it the oldest are dropped before 24 hours are over.",
    ),
    setting(
        "--split-bytes",
        type=int,
        show_default=True,
        help="A partition is split into two when its items are larger than this together.",
    ),
    setting(
        "--split-heat",
        type=int,
        metavar="WRITES",
        help="A partition is split when it has more writes a second for 10 seconds, or three times as many reads."
        " [default: never; --partition-limit in realistic mode or with --throttling]",
    ),
    setting(
        "--replace-after",
        "replace_after_s",
        type=float,
        show_default=True,
        help="The seconds after which the replicas of a node that is down are rebuilt on other nodes.",
    ),
    setting(
        "--memory",
        type=int,
        show_default=True,
        needs_nodes=False,
        help="The limit in bytes for requests and answers, all connections together. Beyond it requests wait, then fail with 503.",
    ),
    auth_option,
    click.option(
        "--cors",
        multiple=True,
        metavar="ORIGIN",
        help="Also accept requests from web pages of this origin; * is any. May be repeated. [default: pages of this machine]",
    ),
    click.option(
        "--allowed-host",
        "allowed_hosts",
        multiple=True,
        metavar="NAME",
        help="A name by which browsers may use the server, besides localhost, IP addresses and names without a dot. May be repeated.",
    ),
    click.option(
        "--log",
        type=click.Choice(["requests"]),
        help="requests: write a line for each request to stderr, and without --processes a summary at the end.",
    ),
    setting(
        "--wording",
        type=click.Choice(["older", "newer"]),
        show_default=True,
        help="DynamoDB changed many error messages in 2026. This selects the older or the newer ones.",
    ),
    click.option(
        "--trigger",
        "triggers",
        multiple=True,
        metavar="TABLE=URL",
        help="Send the changes of a table to a URL, as Lambda events. Or a JSON file with triggers and all their settings.",
    ),
    setting(
        "--kinesis-endpoint",
        metavar="URL",
        help="The URL of Kinesis, for tables with Kinesis streaming destinations.",
    ),
    s3_option,
    prices_option,
    control_token_option,
    *REMOTE_OPTIONS,
)


def dev_options(command: F) -> F:
    for option in reversed(_OPTIONS):
        command = option(command)
    return command
