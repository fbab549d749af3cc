"""The `.env` files of a service.

1. Version 3 needs `useDotenv`. It reads `.env.STAGE`, or else `.env`, and expands `$NAME` and `${NAME:-default}`.
2. Version 4 reads both files, and then the paths in `useDotenv`, unless that is false. It expands nothing.
3. A service without a `frameworkVersion` needs `useDotenv`, and then gets the features of both versions.

The environment overrides all files, and an earlier file overrides a later one.
"""

import re
from functools import cached_property
from pathlib import Path
from typing import Final

import attrs

from trinamo.base.env_files import parse_env_file
from trinamo.server.init.source import Source
from trinamo.templates.documents import read_source
from trinamo.templates.reading import Reading

_REFERENCE: Final = re.compile(
    r"\\\$|\$(?P<bare>\w+)|\$\{(?P<name>\w+)(?::-(?P<default>(?:[^{}]|\{[^{}]*\})*))?\}"
)


@attrs.define(slots=False)
class EnvFiles:
    """The files for one stage. `source` is the configuration, and `option` is its `useDotenv`."""

    reading: Reading
    source: Source
    version: int | None
    option: object
    stage: str
    _expanding: set[str] = attrs.field(factory=set, init=False)

    def loaded(self, name: str) -> str | None:
        """Return the value that the framework would load."""
        if not self._is_enabled:
            return None
        return self._value(name, self._files[:1] if self.version in (2, 3) else self._files)

    def written(self, name: str) -> str | None:
        """Return a value even if the framework would not load its file. A plugin or a script may do that."""
        return self._value(name, self._files)

    @property
    def remedy(self) -> str:
        """How to make the framework load a value that is only written."""
        return f"add it to .env.{self.stage}" if self._is_enabled else "set `useDotenv: true`"

    @property
    def _is_enabled(self) -> bool:
        return self.option is not False if self.version == 4 else bool(self.option)

    @cached_property
    def _files(self) -> list[dict[str, str]]:
        named = self.option if isinstance(self.option, list) else [self.option]
        paths: list[Path] = []
        for place in (self.source.directory / each for each in (".", *named) if isinstance(each, str)):
            paths += [place / f".env.{self.stage}", place / ".env"] if place.is_dir() else [place]
        return [self._read(path) for path in dict.fromkeys(paths) if path.is_file()]

    def _read(self, path: Path) -> dict[str, str]:
        variables, invalid_lines = parse_env_file(read_source(path).text)
        for line in invalid_lines:
            self.reading.note(f"{path}:{line}: this is not NAME=VALUE; this line is left out")
        return variables

    def _value(self, name: str, files: list[dict[str, str]]) -> str | None:
        text = next((each[name] for each in files if name in each), None)
        if text is None or self.version == 4:
            return text
        if name in self._expanding:
            return None  # as in `NAME=${NAME:-default}`
        self.reading.spend(self.source)
        self._expanding.add(name)
        try:
            return self._expanded(text, files)
        finally:
            self._expanding.remove(name)

    def _expanded(self, text: str, files: list[dict[str, str]]) -> str:
        def replacement(match: re.Match[str]) -> str:
            if (name := match["bare"] or match["name"]) is None:
                return "$"
            value = self.reading.given.environment.get(name) or self._value(name, files)
            value = value or self._expanded(match["default"] or "", files)
            self.reading.spend_text(self.source, len(value))
            return value

        return _REFERENCE.sub(replacement, text)
