"""`trinamo dev`: runs a cluster in this process and serves it on a port of this machine."""

import gc
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal

import click

from trinamo.cli.common.examples import examples
from trinamo.cli.common.parameters import parameter_option
from trinamo.cli.common.prices import prices_option, read_price_file
from trinamo.cli.serve.remote import read_remote, remote_options
from trinamo.cli.serve.server import (
    LossyStderr,
    auth_option,
    control_token_option,
    data_option,
    durability_option,
    history_bytes_option,
    partition_limit_option,
    report_errors,
    s3_option,
    throttling_option,
    upgrade_data,
    write_warnings_to_stderr,
)

if TYPE_CHECKING:
    from trinamo.cli.serve.request_lines import RequestLines
    from trinamo.server.init.tables import InitialTable

CHAOS_RATE = 0.05


@click.command(
    epilog=examples(
        "trinamo dev",
        "trinamo dev --port 8001 --data ./data",
        "trinamo dev --mode realistic --partitions 4 --spread-leaders",
        "trinamo dev --throttling --partition-limit 20",
        "trinamo dev --processes --partitions 6",
        "trinamo dev --init template.yaml --parameter Stage=test",
        "trinamo dev --trigger orders=http://127.0.0.1:9000/",
    )
)
@click.option(
    "--host", "hosts", multiple=True, help="The address to listen on. May be repeated. [default: loopback]"
)
@click.option(
    "--port", type=click.IntRange(0, 65_535), default=8000, show_default=True, help="0 picks a free port."
)
@click.option(
    "--tcp-port",
    type=click.IntRange(0, 65_535),
    help="Also serve trinamo.client at tcp://HOST:PORT, which is faster than HTTP. 0 picks a free port.",
)
@click.option("--nodes", type=int, default=3, show_default=True, help="The number of nodes of a new cluster.")
@click.option(
    "--replicas",
    type=int,
    default=3,
    show_default=True,
    help="The replicas of each partition in a new cluster: 3 or 5. With fewer nodes, each node has one.",
)
@click.option(
    "--partitions", type=int, default=1, show_default=True, help="The number of partitions of each new table."
)
@click.option(
    "--init",
    type=click.Path(path_type=Path, exists=True),
    help="A file or directory with tables to create at the start: DynamoDB's JSON, also with items, or that of"
    " CloudFormation, SAM, CDK, Serverless, Terraform, NoSQL Workbench or dynamodump.",
)
@parameter_option
@click.option(
    "--function",
    "functions",
    multiple=True,
    metavar="NAME=URL",
    help="The URL of a function in the files of --init: its event source mappings become triggers. May be repeated.",
)
@click.option(
    "--shared", is_flag=True, help="Ignore the account and region of requests: all see the same tables."
)
@click.option("--spread-leaders", is_flag=True, help="Distribute the partitions' leaders over all nodes.")
@data_option
@durability_option
@history_bytes_option
@click.option(
    "--transport",
    type=click.Choice(["memory", "tcp"]),
    default="memory",
    show_default=True,
    help="The network between the nodes: channels in memory, or TCP on loopback.",
)
@click.option(
    "--processes",
    is_flag=True,
    help="Run each node in a process of its own, behind the same port. Uses several processors.",
)
@click.option(
    "--mode",
    type=click.Choice(["settled", "realistic"]),
    default="settled",
    show_default=True,
    help="settled: every read sees all acknowledged writes. realistic: eventually consistent reads may be stale, as on AWS.",
)
@throttling_option
@partition_limit_option
@click.option(
    "--chaos",
    is_flag=True,
    help="Now and then do what AWS may do: short pages, unprocessed items, stale reads, lost answers and more.",
)
@click.option(
    "--chaos-rate",
    type=float,
    metavar="SHARE",
    help=f"The share of requests that --chaos tries to disturb, from 0 to 1. [default: {CHAOS_RATE}]",
)
@click.option(
    "--advice", is_flag=True, help="Look for mistakes and waste in requests. `trinamo advise` shows them."
)
@click.option(
    "--shard-hours",
    type=float,
    default=4.0,
    show_default=True,
    help="The time after which a stream shard is closed and a child shard continues it.",
)
@click.option(
    "--stream-bytes",
    type=int,
    default=256 << 20,
    show_default=True,
    help="The limit for stream records, all replicas together. Beyond it the oldest are dropped before 24 hours are over.",
)
@click.option(
    "--split-bytes",
    type=int,
    default=10 << 30,
    show_default=True,
    help="A partition is split into two when its items are larger than this together.",
)
@click.option(
    "--split-heat",
    type=int,
    metavar="WRITES",
    help="A partition is split when it has more writes a second for 10 seconds, or three times as many reads."
    " [default: never; --partition-limit in realistic mode or with --throttling]",
)
@click.option(
    "--replace-after",
    type=float,
    default=300.0,
    show_default=True,
    help="The seconds after which the replicas of a node that is down are rebuilt on other nodes.",
)
@click.option(
    "--memory",
    type=int,
    default=160 << 20,
    show_default=True,
    help="The limit in bytes for requests and answers, all connections together. Beyond it requests wait, then fail with 503.",
)
@auth_option
@click.option(
    "--cors",
    multiple=True,
    metavar="ORIGIN",
    help="Also accept requests from web pages of this origin; * is any. May be repeated. [default: pages of this machine]",
)
@click.option(
    "--allowed-host",
    "allowed_hosts",
    multiple=True,
    metavar="NAME",
    help="A name by which browsers may use the server, besides localhost, IP addresses and names without a dot. May be repeated.",
)
@click.option(
    "--log",
    type=click.Choice(["requests"]),
    help="requests: write a line for each request to stderr, and without --processes a summary at the end.",
)
@click.option(
    "--wording",
    type=click.Choice(["older", "newer"]),
    default="newer",
    show_default=True,
    help="DynamoDB changed many error messages in 2026. This selects the older or the newer ones.",
)
@click.option(
    "--trigger",
    "triggers",
    multiple=True,
    metavar="TABLE=URL",
    help="Send the changes of a table to a URL, as Lambda events. Or a JSON file with triggers and all their settings.",
)
@click.option(
    "--kinesis-endpoint",
    metavar="URL",
    help="The URL of Kinesis, for tables with Kinesis streaming destinations.",
)
@s3_option
@prices_option
@control_token_option
@remote_options
def dev(
    hosts: tuple[str, ...],
    port: int,
    tcp_port: int | None,
    nodes: int,
    replicas: int,
    partitions: int,
    init: Path | None,
    parameters: tuple[str, ...],
    functions: tuple[str, ...],
    shared: bool,
    spread_leaders: bool,
    data: Path | None,
    durability: str | None,
    history_bytes: int | None,
    transport: Literal["memory", "tcp"],
    processes: bool,
    mode: Literal["settled", "realistic"],
    throttling: bool,
    partition_limit: int,
    auth: Path | None,
    cors: tuple[str, ...],
    allowed_hosts: tuple[str, ...],
    log: str | None,
    wording: Literal["older", "newer"],
    chaos: bool,
    chaos_rate: float | None,
    advice: bool,
    shard_hours: float,
    stream_bytes: int,
    memory: int,
    split_bytes: int,
    split_heat: int | None,
    replace_after: float,
    triggers: tuple[str, ...],
    kinesis_endpoint: str | None,
    s3: str | None,
    prices: Path | None,
    control_token: str | None,
    upstream: str | None,
    allow_writes: bool,
    compare: str | None,
) -> None:
    """Run a cluster on this machine until Ctrl-C.

    When it is ready, it prints one line with its URL. Data is kept in memory unless --data is given.
    """
    gc.disable()  # saves 60 ms while thousands of classes are created; `serve` enables it again
    write_warnings_to_stderr()

    import trio

    from trinamo.server.config import Config
    from trinamo.server.triggers.triggers import read_trigger
    from trinamo.world import Durability
    from trinamo.world.listener import LOOPBACK_HOSTS

    chosen: dict[str, Any] = {"durability": Durability(durability)} if durability else {}
    chosen |= {} if history_bytes is None else {"history_bytes": history_bytes}
    chosen |= {} if prices is None else {"prices": read_price_file(prices)}
    chosen |= {} if split_heat is None else {"split_heat": split_heat}
    try:
        remote = read_remote(upstream, compare, allow_writes)
        chosen, shared = chosen | remote, shared or bool(remote)
        tables: list[InitialTable] = []
        specs = [spec for text in triggers for spec in read_trigger(text)]
        if init is not None:
            from trinamo.cli.serve.initial import read_init

            tables, specs = read_init(init, parameters, functions, specs, shared=shared)
        elif functions:
            raise ValueError("--function names a function of --init; without that, give --trigger TABLE=URL")
        if chaos_rate is not None and not chaos:
            raise ValueError("--chaos-rate needs --chaos")
        config = Config(
            nodes=nodes,
            replicas=replicas,
            partitions=partitions,
            spread_leaders=spread_leaders or processes,
            processes=processes,
            shared=shared,
            data=data,
            transport=transport,
            mode=mode,
            throttling=throttling,
            partition_limit=partition_limit,
            auth=auth,
            cors=cors,
            allowed_hosts=allowed_hosts,
            wording=wording,
            shard_hours=shard_hours,
            stream_bytes=stream_bytes,
            memory=memory,
            split_bytes=split_bytes,
            replace_after_s=replace_after,
            kinesis_endpoint=kinesis_endpoint,
            s3=s3,
            triggers=tuple(specs),
            chaos_rate=(CHAOS_RATE if chaos_rate is None else chaos_rate) if chaos else 0.0,
            advice=advice,
            **chosen,
        )
    except ValueError as error:
        raise click.UsageError(str(error)) from error

    from trinamo.server.launch.serve import serve

    lines = _request_lines() if log == "requests" else None
    observe = None if lines is None else lines.add
    arguments = config, hosts or LOOPBACK_HOSTS, port, tcp_port, tables, control_token, click.echo
    with report_errors():
        if data is not None:
            upgrade_data(data)
        if processes:
            from trinamo.server.launch.launcher import serve_processes

            trio.run(serve_processes, *arguments, write_warnings_to_stderr, observe)
        else:
            trio.run(serve, *arguments, observe)
    if lines is not None:
        lines.write_summary()


def _request_lines() -> "RequestLines":
    from trinamo.cli.serve.request_lines import RequestLines

    return RequestLines(LossyStderr().write)
