"""The command `trinamo`. Each of its subcommands is in a module of its own.

`trinamo dev` should serve requests within half a second, so imports are delayed: a subcommand's module is imported when
the subcommand is called, and what it needs is imported inside its function.

An error that the user can fix is one line on stderr. The exit status is 2 for a wrong call and 1 for everything else.
"""

import importlib
import sys
from typing import Final

import click

_COMMANDS: Final = {
    "advise": ("trinamo.cli.admin.advise", "advise", "Show mistakes and waste in the requests of a program."),
    "backup": (
        "trinamo.cli.data.backup",
        "backup",
        "Back up tables, and restore them, also to a point in time.",
    ),
    "bench": ("trinamo.bench.cli", "bench", "Measure how fast Trinamo is, beside other servers."),
    "clock": ("trinamo.cli.admin.fault", "clock", "Show or advance the clock of a running cluster."),
    "copy": ("trinamo.cli.data.copy", "copy", "Copy tables from one endpoint to another, and verify them."),
    "credentials": (
        "trinamo.cli.admin.permissions",
        "credentials",
        "Make an access key that has an IAM policy.",
    ),
    "dev": ("trinamo.cli.serve.dev", "dev", "Run a cluster on this machine until Ctrl-C."),
    "export": ("trinamo.cli.data.import_export", "export", "Write all items of a table into files."),
    "fault": ("trinamo.cli.admin.fault", "fault", "Inject faults into a running cluster, and end them."),
    "import": ("trinamo.cli.data.import_export", "import_", "Write the items in files into a table."),
    "item": ("trinamo.cli.data.item", "item", "Read and write items."),
    "node": ("trinamo.cli.serve.node", "node", "Run one node of a cluster until Ctrl-C."),
    "nodes": ("trinamo.cli.admin.nodes", "nodes", "List, add and remove the nodes of a running cluster."),
    "policy": (
        "trinamo.cli.admin.permissions",
        "policy",
        "Print the smallest IAM policy that allows what was seen.",
    ),
    "query": ("trinamo.cli.data.query", "query", "Show the items that match a condition on the key."),
    "replay": ("trinamo.cli.serve.replay", "replay", "Repeat a difference that --compare has found."),
    "reset": ("trinamo.cli.admin.snapshots", "reset", "Remove all tables."),
    "restore": ("trinamo.cli.admin.snapshots", "restore", "Restore the tables of a snapshot."),
    "run": ("trinamo.cli.run.command", "run", "Run a command, such as a test suite, with its own cluster."),
    "scan": ("trinamo.cli.data.query", "scan", "Show all items of a table, or those that match a filter."),
    "sim": ("trinamo.sim.command", "sim", "Run whole clusters in virtual time, with faults."),
    "snapshot": (
        "trinamo.cli.admin.snapshots",
        "snapshot",
        "Keep a copy of all tables as they are at one moment.",
    ),
    "split": ("trinamo.cli.admin.split", "split", "Split a partition of a table into two."),
    "table": ("trinamo.cli.data.table", "table", "Create, show and delete tables."),
    "transactions": (
        "trinamo.cli.admin.transactions",
        "transactions",
        "List the transactions that have locked items.",
    ),
    "usage": (
        "trinamo.cli.admin.usage",
        "usage",
        "Show what the requests have consumed, and their cost on AWS.",
    ),
    "version": ("trinamo.cli.deprecated", "version", None),
}
"""The module, the attribute and the line in the help of each command, by name. A deprecated one has no line."""

_INTERRUPTED: Final = 130  # as shells report a program that SIGINT ended: 128 + 2


class LazyGroup(click.Group):
    """A group whose commands are imported when they are called."""

    def list_commands(self, context: click.Context) -> list[str]:
        return sorted(_COMMANDS)

    def get_command(self, context: click.Context, name: str) -> click.Command | None:
        if name not in _COMMANDS:
            return None
        module, attribute, _ = _COMMANDS[name]
        command = getattr(importlib.import_module(module), attribute)
        assert isinstance(command, click.Command)
        return command

    def resolve_command(
        self, context: click.Context, arguments: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        from trinamo.cli.common.repeated import warn_of_repeated

        name, command, rest = super().resolve_command(context, arguments)
        if command is not None:
            warn_of_repeated(command, rest, context)
        return name, command, rest

    def format_commands(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        with formatter.section("Commands"):
            formatter.write_dl([(name, line) for name, (_, _, line) in _COMMANDS.items() if line is not None])


_EPILOG: Final = """\b
Start with:
  trinamo dev                    run a cluster on this machine
  trinamo table create --help    every command shows examples

\b
For completion with the tab key, add a line to your shell's start-up file:
  eval "$(_TRINAMO_COMPLETE=bash_source trinamo)"                  ~/.bashrc
  eval "$(_TRINAMO_COMPLETE=zsh_source trinamo)"                   ~/.zshrc
  _TRINAMO_COMPLETE=fish_source trinamo | source    ~/.config/fish/config.fish
"""


@click.group(cls=LazyGroup, epilog=_EPILOG)
@click.version_option(package_name="trinamo", message="%(prog)s %(version)s")
def trinamo() -> None:
    """DynamoDB as a real distributed system that fits in your hand.

    On a terminal, results are shown as tables; in a pipe, or with --json, as JSON. Commands that read and write tables
    use http://127.0.0.1:8000, the cluster at TRINAMO_URL or AWS_ENDPOINT_URL_DYNAMODB, or AWS with --aws REGION.
    """


def main() -> None:
    """Run the command line and exit with its status."""
    sys.exit(run(sys.argv[1:]))


def run(arguments: list[str]) -> int:
    """Run `arguments` and return the exit status."""
    try:
        status = trinamo.main(arguments, prog_name="trinamo", standalone_mode=False)
    except click.ClickException as error:
        # click 8.1 lacks this class, and prints the help itself.
        if type(error).__name__ == "NoArgsIsHelpError":
            error.show()
            return error.exit_code
        from trinamo.base.text import printable

        # A message may quote a file, an item or a server.
        click.echo("trinamo: " + printable(" ".join(error.format_message().split())), err=True)
        return error.exit_code
    except click.Abort:
        return _INTERRUPTED
    return status if isinstance(status, int) else 0


if __name__ == "__main__":
    main()
