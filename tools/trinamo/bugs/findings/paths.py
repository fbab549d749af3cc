"""Paths that are the same in every checkout."""

import posixpath
import re
from pathlib import PurePath, PurePosixPath

import attrs


@attrs.frozen
class Roots:
    """Two absolute folders. A terminal shows paths from `project`, and files for CI have them from `repository`."""

    project: PurePath = PurePosixPath("/")
    repository: PurePath = attrs.Factory(lambda self: self.project, takes_self=True)

    def in_project(self, path: str) -> str:
        return self._relative(path, self.project)

    def in_repository(self, path: str) -> str:
        return self._relative(path, self.repository)

    def in_text(self, text: str) -> str:
        """Shorten each place such as `/shop/lib/stock.py:7` that is in the repository, but outside the project."""
        if self.repository == self.project:
            return text
        folder = re.escape(self.repository.as_posix().rstrip("/"))
        return re.sub(rf"(?<![^\s(]){folder}/[^:\n]+(?=:\d)", lambda found: self.in_project(found[0]), text)

    def _relative(self, path: str, start: PurePath) -> str:
        whole = self.project / path
        if whole.anchor != start.anchor:  # another drive of Windows
            return path
        return posixpath.relpath(f"/{whole.as_posix()}", f"/{start.as_posix()}")
