"""Places in declarations, and the errors that name them."""

from pathlib import Path
from typing import Any

import attrs


class Unresolved(ValueError):
    """A value is only known on AWS, or needs a parameter. A table can do without it if it is a tag, for example."""


class Unbounded(ValueError):
    """A declaration refers to itself, or is beyond a limit. This always ends the reading."""


class UnknownFormat(ValueError):
    """A file is no declaration. In a directory, it is skipped."""


@attrs.frozen
class Source:
    """A place in a file, or in an object of a program. `str(source)` is `template.yaml:12`.

    The place is a `line`, or the `path` of a member. Its line is only looked up for a message, since that takes much longer
    than reading the file.
    """

    name: str
    text: str = attrs.field(default="", repr=False)
    path: tuple[str | int, ...] = ()
    line: int | None = None
    _nodes: list[Any] = attrs.field(factory=list, repr=False, eq=False)  # shared by the places of a file

    @property
    def directory(self) -> Path:
        """The directory that the paths in this file are relative to."""
        return Path(self.name).parent

    def at(self, *path: str | int) -> Source:
        """Return the place of a member of this place."""
        return Source(self.name, self.text, (*self.path, *path), self.line, self._nodes)

    def is_second_reading_of(self, other: Source) -> bool:
        """Return whether this is the same place as `other`, in a file that was read twice."""
        same_file = self.text and Path(self.name).resolve() == Path(other.name).resolve()
        return bool(same_file) and self.path == other.path and self._nodes is not other._nodes

    def __str__(self) -> str:
        line = self.line or (self._find_line() if self.text else None)
        return self.name if line is None else f"{self.name}:{line}"

    def __reduce__(self) -> tuple[Any, ...]:
        return Source, (self.name, self.text, self.path, self.line)  # for the process of a node

    def _find_line(self) -> int | None:
        import yaml

        if not self.path:
            return 1
        if not self._nodes:
            try:  # JSON is YAML, unless it is indented with tabs
                self._nodes.append(yaml.compose(self.text.replace("\t", " "), yaml.CSafeLoader))
            except yaml.YAMLError:
                self._nodes.append(None)
        [node] = self._nodes
        if node is None:
            return None
        line = 0
        for step in self.path:
            found = []
            if isinstance(node, yaml.MappingNode):
                found = [(key, value) for key, value in node.value if key.value == step]
            elif isinstance(node, yaml.SequenceNode) and isinstance(step, int):
                found = [(value, value) for value in node.value[step : step + 1]]
            if not found:
                break  # the value is computed, so the line is that of the last part that was written
            start, node = found[-1]
            line = start.start_mark.line
        return line + 1
