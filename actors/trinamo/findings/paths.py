"""Paths that are the same in every checkout."""

import posixpath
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

    def _relative(self, path: str, start: PurePath) -> str:
        whole = self.project / path
        if whole.anchor != start.anchor:  # another drive of Windows
            return path
        return posixpath.relpath(f"/{whole.as_posix()}", f"/{start.as_posix()}")
