"""Help that lists a command's options in sections."""

from collections.abc import Mapping, Sequence
from typing import Any

import click

Sections = Mapping[str, Sequence[str]]
"""Flags by the title of their section. A flag that is listed twice appears in the first section."""


class SectionedCommand(click.Command):
    """A command with many options. Options that no section lists come last."""

    def __init__(self, *arguments: Any, sections: Sections, **more: Any) -> None:
        super().__init__(*arguments, **more)
        self._sections = sections

    def format_options(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        records = {
            max(each.opts, key=len): record
            for each in self.get_params(context)
            if isinstance(each, click.Option) and (record := each.get_help_record(context))
        }
        for title, flags in (*self._sections.items(), ("Other options", list(records))):
            if rows := [records.pop(flag) for flag in flags if flag in records]:
                with formatter.section(title):
                    formatter.write_dl(rows, col_max=22)
