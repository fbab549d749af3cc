"""`trinamo copy`: copies tables from one endpoint to another."""

from pathlib import Path

import click

from trinamo.cli.common.examples import examples
from trinamo.cli.common.output import json_option


def _tables(context: click.Context, parameter: click.Parameter, values: tuple[str, ...]) -> dict[str, str]:
    """Return the name in the source for each name in the target."""
    names: dict[str, str] = {}
    for value in values:
        source, renamed, target = value.partition("=")
        if not source or (renamed and not target):
            raise click.BadParameter(f"{value!r} is neither NAME nor NAME=NEW")
        if names.setdefault(target or source, source) != source:
            raise click.BadParameter(f"two tables would be copied into {target or source}")
    return names


@click.command(
    epilog=examples(
        "trinamo copy http://127.0.0.1:8000 aws://eu-west-1",
        "trinamo copy aws://eu-west-1 http://127.0.0.1:8000 --table orders=orders2 --rate 500",
    )
)
@click.argument("source")
@click.argument("target")
@click.option(
    "--table",
    "tables",
    multiple=True,
    callback=_tables,
    metavar="NAME[=NEW]",
    help="A table to copy, optionally with a new name in the target. May be repeated. [default: all tables]",
)
@click.option(
    "--follow",
    is_flag=True,
    help="After the copy, keep applying changes from the source's streams until Ctrl-C.",
)
@click.option(
    "--rate", type=click.IntRange(1), metavar="N", help="Copy at most N items per second. [default: no limit]"
)
@click.option(
    "--segments",
    type=click.IntRange(1, 64),
    default=4,
    show_default=True,
    help="The number of parallel scan segments.",
)
@click.option("--repair", is_flag=True, help="Overwrite or delete target items that fail the verification.")
@click.option(
    "--state",
    type=click.Path(path_type=Path, dir_okay=False),
    help="The progress file, from which an interrupted copy resumes. [default: trinamo-copy-HASH.json]",
)
@click.option(
    "--source-region",
    metavar="REGION",
    help="The Region of the source tables, if SOURCE is a URL. [default: AWS_REGION, or the profile's Region]",
)
@click.option(
    "--target-region",
    metavar="REGION",
    help="The Region of the target tables, if TARGET is a URL.",
)
@click.option("--source-profile", metavar="NAME", help="The AWS profile for SOURCE.")
@click.option("--target-profile", metavar="NAME", help="The AWS profile for TARGET.")
@json_option
def copy(
    source: str,
    target: str,
    tables: dict[str, str],
    follow: bool,
    rate: int | None,
    segments: int,
    repair: bool,
    state: Path | None,
    source_region: str | None,
    target_region: str | None,
    source_profile: str | None,
    target_profile: str | None,
    as_json: bool,
) -> None:
    """Copy tables from SOURCE to TARGET, and verify them. Each is a URL or aws://REGION.

    Copies table definitions, indexes, TTL, tags and items, and fails if the target lacks TTL or an index. Each
    target table must be missing or empty. The source is never changed. To resume an interrupted copy, run the same command.
    """
    from trinamo.cli.data.copier import Copier, Endpoint

    Copier(
        source=Endpoint(source, source_region, source_profile),
        target=Endpoint(target, target_region, target_profile),
        tables=tables,
        follow=follow,
        rate=rate,
        segments=segments,
        repair=repair,
        state=state,
        as_json=as_json,
    ).run()
