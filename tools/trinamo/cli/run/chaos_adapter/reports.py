"""Keeps the reports of the ordinary execution, such as coverage and JUnit files, which hidden executions would overwrite.

The user and other processes may change files meanwhile, so this module must not lose their data:

1. It writes only to reports of the ordinary execution, and never through a link.
2. It never overwrites or deletes a source file.
3. It deletes a new file only in a report folder that the ordinary execution has written entirely, and only if that
   execution has written a file of the same type there. Otherwise merged coverage would include the hidden executions.

`Reports` lists the project's files before and after the ordinary execution, and copies the reports among those that were
written. After each hidden execution, it puts back the copies. `diverted` handles the outputs that a variable can redirect.
A *stamp* is the size and the times of a file, and changes when the file is written.
"""

import os
import shutil
import tempfile
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

import attrs

from trinamo.bugs.findings.text import LISTED_MAX
from trinamo.cli.run.chaos_adapter import report_formats as formats
from trinamo.cli.run.chaos_adapter.file_listing import FileListing, Stamp, list_files, stamp_of

ENTRIES_MAX: Final = 100_000  # files and folders of one listing, which then takes about two seconds
BYTES_MAX: Final = 512 << 20

_APPENDED_FILES: Final = ("GITHUB_STEP_SUMMARY", "GITHUB_OUTPUT", "GITHUB_ENV", "GITHUB_PATH", "GITHUB_STATE")
"""These variables name files that a step of GitHub Actions appends to. The next ones name folders for coverage data."""
_FILLED_FOLDERS: Final = ("NODE_V8_COVERAGE", "GOCOVERDIR")
_PLACEHOLDERS: Final = (".gitignore", ".gitkeep")
"""Such a file only keeps a folder in Git, so the folder can still count as entirely written."""


def diverted(environment: Mapping[str, str], folder: Path) -> dict[str, str]:
    """Return variables that send to `folder` what a command would add to the results of its CI job."""
    files = {name: folder / name.lower() for name in _APPENDED_FILES if environment.get(name)}
    for path in files.values():
        path.touch()  # GitHub's toolkit rejects a missing file
    variables = files | {name: folder for name in _FILLED_FOLDERS if environment.get(name)}
    # In parallel mode, coverage.py would leave a new file in the project for each process.
    return {name: str(path) for name, path in (variables | {"COVERAGE_FILE": folder / ".coverage"}).items()}


@attrs.define
class _Saved:
    """The `copy` of a report. `stamp` is that of the report itself, for as long as it equals the copy."""

    copy: Path
    stamp: Stamp | None


@attrs.frozen
class _Folder:
    """A report folder, with its files after the ordinary execution. It `is_whole` if that execution has written all of
    them."""

    files: frozenset[Path]
    is_whole: bool


class Reports:
    """Create it before the ordinary execution, and `save` after it. `named` are the reports that the command names."""

    def __init__(
        self, root: Path, named: Iterable[str], *, entries_max: int = ENTRIES_MAX, bytes_max: int = BYTES_MAX
    ) -> None:
        self._root = Path(os.path.realpath(root))
        paths = {Path(os.path.realpath(root / each)) for each in named}
        # An option may name the project or a folder above it, which must never count as a report folder.
        self._named = paths - {self._root, *self._root.parents}
        self._entries_max = entries_max
        self._bytes_left = bytes_max
        self._before = self._list()
        self._copies: tempfile.TemporaryDirectory[str] | None = None
        self._saved: dict[Path, _Saved] = {}
        self._folders: dict[Path, _Folder] = {}
        self._problems: dict[str, None] = {}
        """An ordered set of lines for the summary."""

    def save(self) -> None:
        """Copy the reports that the ordinary execution has written. The smallest come first, since the space is limited."""
        after = self._list()
        is_complete = after.is_complete and self._before.is_complete
        if not is_complete:
            self._problems[
                f"chaos looked for reports in only {self._entries_max:,} files, and may have overwritten others"
            ] = None
        written = {path for path, stamp in after.files.items() if self._before.files.get(path) != stamp}
        reports = {path for path in written if self._is_report(path)}
        for folder, files in self._by_folder(after.files).items():
            reports |= self._take_folder(folder, files, written, reports, is_complete=is_complete)
        self._copies = tempfile.TemporaryDirectory(prefix="trinamo-reports-", ignore_cleanup_errors=True)
        for number, path in enumerate(sorted(reports, key=lambda each: after.files[each].size)):
            self._copy(path, Path(self._copies.name, str(number)), after.files[path])

    def restore(self) -> None:
        """Undo what a hidden execution has done to the reports."""
        for path in sorted(self._folders, reverse=True):  # inner folders first
            self._remove_new_files(path, self._folders[path])
        for path, saved in self._saved.items():
            try:
                _put_back(path, saved)
            except OSError as error:
                self._problems[f"chaos could not restore {self._shown(path)}: {error.strerror}"] = None

    def close(self) -> None:
        if self._copies is not None:
            self._copies.cleanup()

    def lines(self) -> Iterator[str]:
        """Yield the part of the summary that says which reports may be wrong."""
        yield from (f"  {each}" for each in list(self._problems)[:LISTED_MAX])
        if len(self._problems) > LISTED_MAX:
            yield f"  {len(self._problems) - LISTED_MAX:,} more reports may have changed"

    def _list(self) -> FileListing:
        return list_files([*sorted(self._named), self._root], self._entries_max)

    def _is_report(self, path: Path) -> bool:
        return (path in self._named and not formats.is_source(path)) or formats.is_report(path)

    def _by_folder(self, files: Iterable[Path]) -> dict[Path, list[Path]]:
        """Group files by each folder around them that may be a report folder. The project itself is none."""
        names = formats.REPORT_FOLDERS | formats.POSSIBLE_FOLDERS
        by_parent: dict[Path, list[Path]] = {}
        for path in files:
            by_parent.setdefault(path.parent, []).append(path)
        groups: dict[Path, list[Path]] = {}
        for parent, paths in by_parent.items():
            for folder in (parent, *parent.parents):
                if folder in self._named or (folder.name in names and self._root in folder.parents):
                    groups.setdefault(folder, []).extend(paths)
        return groups

    def _take_folder(
        self,
        folder: Path,
        files: Collection[Path],
        written: set[Path],
        known: set[Path],
        *,
        is_complete: bool,
    ) -> set[Path]:
        """Return the reports in a folder, and remember the folder, if it is a report folder of this run.

        `written` are the files that the ordinary execution has written, and `known` are those already taken for reports.
        """
        written_here, has_report_name = written.intersection(files), folder.name in formats.REPORT_FOLDERS
        # A folder with an ambiguous name, such as `coverage`, counts only if a known report was written into it.
        if not written_here or (known.isdisjoint(written_here) and not has_report_name):
            return set()
        older_files = [each for each in files if each not in written_here and each.name not in _PLACEHOLDERS]
        is_whole = is_complete and not older_files
        self._folders[folder] = _Folder(frozenset(files), is_whole)
        reports = {
            each for each in written_here if (has_report_name or is_whole) and not formats.is_database(each)
        }
        # coverage.py writes only the pages that change, so an older page is part of this run's report too.
        return reports.union(filter(formats.is_report, older_files))

    def _copy(self, path: Path, copy: Path, stamp: Stamp) -> None:
        cause = "the reports are too large"
        if stamp.size <= self._bytes_left:
            try:
                shutil.copy2(path, copy)
            except OSError as error:
                cause = str(error.strerror)
            else:
                self._bytes_left -= stamp.size
                self._saved[path] = _Saved(copy, stamp)
                return
        self._problems[f"chaos could not save {self._shown(path)}, and may have overwritten it: {cause}"] = (
            None
        )

    def _remove_new_files(self, path: Path, folder: _Folder) -> None:
        """Delete the files that a hidden execution has added to a report folder, as far as rule 3 allows. Note any that
        remain."""
        suffixes = {
            each.suffix for each in folder.files if each in self._saved and not formats.is_source(each)
        }
        present = list_files([path], self._entries_max).files if _has_no_link(path) else {}
        for new in present.keys() - folder.files:
            if folder.is_whole and new.suffix and new.suffix in suffixes:
                with suppress(OSError):  # it is named below
                    new.unlink()
            if new.exists():
                self._problems[f"{self._shown(path)} has new files, which may come from chaos"] = None

    def _shown(self, path: Path) -> Path:
        return path.relative_to(self._root) if self._root in path.parents else path


def _put_back(path: Path, saved: _Saved) -> None:
    """Restore a report from its copy, unless it is unchanged or rule 2 protects it. Raises `OSError`, also for rule 1."""
    present = stamp_of(path)
    if present == saved.stamp or (present is not None and formats.is_source(path)):
        return
    if not _has_no_link(path) or (present is None and os.path.lexists(path)):
        raise OSError(0, "something else has taken its place")
    path.parent.mkdir(parents=True, exist_ok=True)
    shutil.copy2(saved.copy, path)
    saved.stamp = stamp_of(path)


def _has_no_link(path: Path) -> bool:
    return Path(os.path.realpath(path)) == path
