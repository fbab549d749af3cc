"""Command lines for the shell of this system: a POSIX shell, or cmd.exe."""

import re
import shlex
import sys
from collections.abc import Iterable, Mapping
from typing import Final

_PLAIN_WORD: Final = re.compile(r"[\w+=:./\\-]+")  # for cmd.exe and for PowerShell


def command_line(
    words: Iterable[str], variables: Mapping[str, str] | None = None, *, in_one_line: bool = False
) -> str:
    """Return a command that a user can paste. It alone gets `variables`, whose values must be plain words."""
    assignments = [f"{name}={value}" for name, value in (variables or {}).items()]
    if sys.platform != "win32":
        return " ".join([*assignments, *map(_quoted_in_one_line if in_one_line else shlex.quote, words)])
    command = " ".join(map(_quoted_for_windows, words))
    if not assignments:
        return command
    settings = "".join(f"set {each}&& " for each in assignments)
    # For the outer shell, the quoted words lie between quoted texts.
    escaped = re.sub(r"[&|<>^()]", r"^\g<0>", command)
    return f'cmd /c "{settings}{escaped}"'


def _quoted_in_one_line(word: str) -> str:
    """For reports, which escape or indent a line break. The shell drops line breaks at the end of the word."""
    if "\n" not in word and "\t" not in word:
        return shlex.quote(word)
    escaped = word.replace("\\", r"\\").replace("\n", r"\n").replace("\t", r"\t")
    return f'"$(printf %b {shlex.quote(escaped)})"'


def _quoted_for_windows(word: str) -> str:
    """Unlike `subprocess.list2cmdline`, also quote what the shell would interpret, such as & and |."""
    if _PLAIN_WORD.fullmatch(word):
        return word
    # Backslashes are special only before a quote. With a doubled quote, cmd.exe stays within the quoted text.
    escaped = re.sub(r'(\\+)(?="|\Z)', r"\1\1", word).replace('"', '""')
    return f'"{escaped}"'
