"""The files of findings that pytest and `trinamo run` write, with what they need from the disk."""

import json
import os
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

from trinamo.bugs.findings.baseline import Baseline
from trinamo.bugs.findings.paths import Roots
from trinamo.bugs.findings.report import Report
from trinamo.bugs.sources.redaction import without_template_error
from trinamo.bugs.sources.secret_values import SecretValues
from trinamo.bugs.sources.sources import Sources

_MANIFESTS: Final = ("package.json", "pyproject.toml", "pom.xml", "build.gradle", "go.mod", "README.md")


def roots_of(project: Path) -> Roots:
    """Outside a repository, the project is its own root."""
    project = project.resolve()
    repositories = (each for each in (project, *project.parents) if os.path.exists(each / ".git"))
    return Roots(project, next(repositories, project))


def new_report(baseline: Baseline | None, project: Path) -> Report:
    return Report(baseline, roots_of(project), Sources(project).with_catch, SecretValues(project).hide)


def sarif_text(report: Report, problems: Sequence[str], files: Iterable[str | Path]) -> str:
    """A finding without a line is shown in the first of `files` that the repository has, or in a manifest."""
    from trinamo.bugs.findings.sarif import sarif_of

    project = Path(report.roots.project)
    candidates = [project / each for each in (*files, *_MANIFESTS)] + sorted(project.glob("[!.]*"))
    paths = (str(each) for each in candidates if os.path.isfile(each))
    inside = (each for each in paths if not report.roots.in_repository(each).startswith("../"))
    problem = report.without_secrets("; ".join(problems))
    return json.dumps(sarif_of(report, next(inside, "."), problem=problem), indent=2) + "\n"


def html_text(report: Report, notices: Iterable[str], problems: Sequence[str], unexamined: str = "") -> str:
    from trinamo.bugs.findings.html import html_of
    from trinamo.console.pages import ASSETS

    style = (ASSETS / "style.css").read_text(encoding="utf-8")
    shown = [report.without_secrets(without_template_error(each)) for each in notices]
    problems = list(map(report.without_secrets, problems))
    return html_of([bug.for_file() for bug in report.new()], shown, problems, style, unexamined)
