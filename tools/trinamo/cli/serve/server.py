"""What the commands that run a server share: options, the log on stderr, and errors."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import click

from trinamo.cli.common.sizes import SIZE
from trinamo.cli.serve.settings import setting

data_option = setting(
    "--data",
    type=click.Path(path_type=Path, file_okay=False),
    help="Store the data in this directory. [default: in memory]",
)
history_bytes_option = setting(
    "--history-bytes",
    type=SIZE,
    help="The total size of the history for point-in-time recovery (PITR), across the replicas that this command"
    " runs. Above it, the earliest restorable time moves forward. [default: 256MiB; 8GiB with --data]",
)
durability_option = setting(
    "--durability",
    type=click.Choice(["os", "fsync"]),
    help="With --data: acknowledged writes survive a crash of the process (os) or of the machine (fsync)."
    " [default: fsync]",
)
auth_option = click.option(
    "--auth",
    type=click.Path(path_type=Path, exists=True, dir_okay=False),
    help="Verify request signatures against the keys in this AWS credentials file. [default: any signature is accepted]",
)
s3_option = setting(
    "--s3",
    metavar="DIR|URL",
    help="The S3 storage for exports and imports: an S3 server, or a directory with one subdirectory per bucket. [default: none]",
)
throttling_option = setting(
    "--throttling",
    is_flag=True,
    help="Throttle requests that exceed the capacity of a table, an index or a partition, as DynamoDB does.",
)
partition_limit_option = setting(
    "--partition-limit",
    type=int,
    show_default=True,
    metavar="WRITES",
    help="With --throttling: the write units per second that a partition accepts. It accepts three times as many read units.",
)
transaction_conflicts_option = setting(
    "--transaction-conflicts",
    is_flag=True,
    help="Reject requests that overlap with a transaction on the same item, as DynamoDB does. [default: only if the transaction spans partitions]",
)
control_token_option = click.option(
    "--control-token",
    envvar="TRINAMO_CONTROL_TOKEN",
    show_envvar=True,
    help="Require this secret for changes through the control API (/_trinamo/). Without it, changes are accepted only on loopback.",
)


@contextmanager
def report_errors() -> Iterator[None]:
    """Turn the errors of a server into those of the command: one line for the user."""
    from trinamo.server.launch.serve import DataDamaged, StartFailed

    try:
        yield
    except DataDamaged as error:
        raise click.ClickException(str(error)) from error
    except StartFailed as error:
        raise click.UsageError(str(error)) from error
    except Exception as error:
        from trinamo.base.log import Logger

        Logger("trinamo.cli").error("unexpected error", exc_info=error)
        raise click.ClickException(f"unexpected error: {type(error).__name__}: {error}") from error


def create_data(data: Path | None) -> None:
    """Create a missing data directory, so that Git ignores it: it may get items that were copied from AWS."""
    from trinamo.world.files import make_synced_directory

    with suppress(OSError):  # opening the stores reports it
        if data is not None and not data.exists():
            make_synced_directory(data)
            (data / ".gitignore").write_text("*\n", encoding="utf-8")


def upgrade_data(data: Path, *, migrates: bool = True) -> None:
    """Migrate a directory of an earlier version now, while signals still end the process at once. Raises `StartFailed`.

    Unless it `migrates`, it only ends an interrupted conversion.
    """
    from trinamo.base import StorageDamaged, StorageError
    from trinamo.server.launch.serve import DataDamaged, StartFailed
    from trinamo.server.nodes.directory import recover_stores, upgrade

    try:
        if migrates:
            upgrade(data, lambda line: LossyStderr().write(f"{line}\n"))
        else:
            recover_stores(data)
    except StorageError as error:
        raise (DataDamaged if isinstance(error, StorageDamaged) else StartFailed)(str(error)) from error


def write_warnings_to_stderr() -> None:
    """Log warnings and errors to stderr. Tracebacks leave out local variables, which may hold users' data."""
    from trinamo.base.log import before_first_event

    before_first_event(_configure_structlog)


def _configure_structlog() -> None:
    # structlog imports rich if it is installed, for tracebacks that are not used here. That takes 100 ms.
    sys.modules.setdefault("rich", None)  # type: ignore[arg-type]  # documented: the import of it then fails
    import structlog

    if sys.modules["rich"] is None:
        del sys.modules["rich"]

    import logging

    structlog.configure(
        processors=[
            structlog.processors.add_log_level,
            structlog.processors.TimeStamper(fmt="iso", utc=True),
            structlog.dev.ConsoleRenderer(
                colors=sys.stderr.isatty(), exception_formatter=structlog.dev.plain_traceback
            ),
        ],
        wrapper_class=structlog.make_filtering_bound_logger(logging.WARNING),
        logger_factory=structlog.PrintLoggerFactory(LossyStderr()),  # type: ignore[arg-type]  # it needs no more
    )


def local_url(ready_line: str) -> str:
    """Return the URL in a ready line, in a form that this machine can open."""
    return ready_line.split()[2].replace("//0.0.0.0:", "//127.0.0.1:").replace("//[::]:", "//[::1]:")


class LossyStderr:
    """stderr, which may be a file on a full disk, or a pipe that nobody reads any more. Then lines are lost."""

    def write(self, text: str) -> None:
        with suppress(OSError):
            sys.stderr.write(text)

    def flush(self) -> None:
        with suppress(OSError):
            sys.stderr.flush()
