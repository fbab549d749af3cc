"""The commands that messages tell a user to paste. Each names its server, because the default one may be another project's."""

import re
from collections.abc import Mapping, Sequence
from typing import Final

import attrs

from trinamo.base.shell import command_line

# The help, the manual and the console's question take these lists. With an upstream, a reset has only the first one.
STATE_DELETED_BY_RESET: Final = (
    "faults, triggers of tests, issued keys, acting policies, recorded policies, denied requests and usage"
)
DELETED_BY_RESET: Final = (
    "all tables, backups, unnamed snapshots, sandboxes, PITR history, records of exports and imports, "
    f"auto scaling targets, {STATE_DELETED_BY_RESET}"
)
KEPT_BY_RESET: Final = (
    "Named snapshots, the adviser's findings, and the triggers of the server's command line stay."
)


@attrs.frozen
class ServerCommands:
    """Commands for the server at `url`, or for AWS if that is None."""

    url: str | None
    region: str | None = None
    """None for commands that apply to the whole cluster."""
    account: str | None = None
    """None to sign with the user's own key, which could select another account."""
    profile: str | None = None
    program: Sequence[str] = ("trinamo",)

    def trinamo(self, *words: str, arguments: Sequence[str] = ()) -> str:
        """Return a command of Trinamo. The `arguments` may look like options."""
        region_flag = "--aws" if self.url is None else "--region"
        options = self._options({"--endpoint": self.url, region_flag: self.region})
        if any(each.startswith("-") for each in arguments):
            return self._line(*self.program, *words, *options, "--", *arguments)
        return self._line(*self.program, *words, *arguments, *options)

    def aws(self, *words: str) -> str:
        """Return a command of the AWS CLI."""
        return self._line(
            "aws", *words, *self._options({"--endpoint-url": self.url, "--region": self.region})
        )

    def _options(self, target: Mapping[str, str | None]) -> list[str]:
        options = {**target, "--profile": self.profile}
        return [word for flag, value in options.items() if value is not None for word in (flag, value)]

    def _line(self, *words: str) -> str:
        keys = {"AWS_ACCESS_KEY_ID": self.account, "AWS_SECRET_ACCESS_KEY": "any"} if self.account else None
        return command_line(words, keys)


def with_endpoint(message: str, url: str) -> str:
    """Complete the commands in a server's message. The server does not know by which URL the user reaches it."""
    option = command_line(["--endpoint", url])
    return re.sub(r"(`trinamo [^`]*?)(?= -- |`)", lambda command: f"{command[1]} {option}", message)


def reset_advice(url: str, purpose: str) -> str:
    """Return the advice to run `reset --init`, with all that the user would lose."""
    command = ServerCommands(url).trinamo("reset", "--init")
    return f"`{command}` {purpose}, but first deletes {DELETED_BY_RESET}, and resets the clock"
