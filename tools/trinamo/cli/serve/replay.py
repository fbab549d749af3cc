"""`trinamo replay`: repeats a difference that `--compare` has found."""

from pathlib import Path

import click

from trinamo.cli.common.examples import examples


@click.command(epilog=examples("trinamo replay trinamo-difference.json"))
@click.argument("file", type=click.Path(path_type=Path, exists=True, dir_okay=False))
def replay(file: Path) -> int:
    """Reproduce a difference that --compare found, without the other endpoint.

    The recorded requests run on a new in-memory cluster. The exit status is 1 if the last response still differs from
    the response in FILE.
    """
    import trio

    from trinamo.base.text import printable
    from trinamo.server.compare import replay as replaying
    from trinamo.server.compare.differences import mismatch_lines

    try:
        recorded = replaying.read_recorded(file.read_bytes())
        found = trio.run(replaying.replay, recorded)
    except (OSError, ValueError) as error:
        raise click.UsageError(f"{file}: {error}") from None
    operation, count = recorded.requests[-1][0], len(recorded.requests)
    verdict = "differs from" if found else "matches"
    click.echo(
        printable(
            f"the response to request {count}, {operation}, {verdict} the response from {recorded.other}"
        )
    )
    for line in mismatch_lines([each.show() for each in found]):
        click.echo(line)
    return 1 if found else 0
