"""Reads what a project deploys, for chaos (docs/bugs/deployment.md). What cannot be read is listed, and never fails a run.

Of its sibling packages it may import `cloudformation` and `terraform`.
"""

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import cache, partial
from pathlib import Path
from typing import Any, Final

import attrs
import orjson

from trinamo.access.schemas import TableSchema
from trinamo.bugs.chaos.deployment.model import (
    DeployedFunction,
    DeployedTable,
    Deployment,
    Grant,
    Locator,
    Role,
)
from trinamo.bugs.findings.model import Location
from trinamo.model.settings.policy_documents import listed
from trinamo.permissions.unknown_names import STAND_IN, has_unknown
from trinamo.server.init.no_echo import without_no_echo
from trinamo.server.init.source import Source
from trinamo.templates import cdk, terraform
from trinamo.templates.cloudformation.holders import holders_of
from trinamo.templates.deployment.discovery import ASSEMBLY, ENTRIES_MAX, Repository, text_in
from trinamo.templates.deployment.entry_points import EntryPoints
from trinamo.templates.deployment.grants import grants_of
from trinamo.templates.directories import parts_of
from trinamo.templates.formats import read_file
from trinamo.templates.initial_data import apply_additions
from trinamo.templates.linking import LinkedPart, resolve_imports
from trinamo.templates.reading import DeclaredTable, Given, Reading
from trinamo.templates.settings import TIME_TO_LIVE
from trinamo.templates.survey import (
    GAP,
    SOURCE,
    UNREADABLE,
    WRONG_STRUCTURE,
    Holder,
    OutOfSteps,
    Survey,
    cause_of,
)
from trinamo.templates.terraform.files import configuration_paths, has_values

OFF: Final = "none"
SURVEY_STEPS_MAX: Final = 2_000_000
CHOSEN_STEPS_MAX: Final = 12_000_000
_PYTHON_ERROR: Final = re.compile(r"a part of this file has the wrong type: .*")


def read_deployment(
    root: Path, chosen: Sequence[str] = (), parameters: Mapping[str, str] | None = None
) -> Deployment:
    """Read the `chosen` templates, or else those that the project has. Raises `ValueError` only if a chosen path is missing."""
    if list(chosen) == [OFF]:
        return Deployment()
    root = root.resolve()
    paths = [root / each for each in chosen]
    for path in paths:
        if not os.path.exists(path):
            raise ValueError(f"{path} does not exist; give a template, its directory, or {OFF}")
    steps = CHOSEN_STEPS_MAX if chosen else SURVEY_STEPS_MAX
    try:
        return _Surveyor(Repository(root), Survey(steps), paths, parameters or {}).read()
    except (
        OutOfSteps
    ):  # with only some of the templates, a role could lack a policy that another one attaches
        reason = f"reading them takes more than {steps:,} steps"
    except Exception as error:  # noqa: BLE001  # the user has not asked for these files to be read
        reason = f"Trinamo failed; please report this: {error!r}"
    return Deployment(skipped=[f"all templates ({reason})"], is_chosen=bool(chosen), is_searched=True)


class _Surveyor:
    def __init__(
        self, repository: Repository, survey: Survey, chosen: list[Path], parameters: Mapping[str, str]
    ) -> None:
        self._repository = repository
        self._survey = survey
        self._chosen = chosen
        self._given = Given(parameters, paths=[each.resolve() for each in chosen], survey=survey)
        self._entry_points = EntryPoints(repository)
        self._skipped = [] if repository.is_complete else [f"the files after the first {ENTRIES_MAX:,}"]
        self._attached: set[object] = set()
        """The principals and the statements that were seen in a role."""

    def read(self) -> Deployment:
        readings = self._readings(self._chosen or self._repository.templates(self._survey.spend))
        self._survey.stacks += [each for reading in readings.values() for each in reading.found.stacks]
        tables: list[DeployedTable] = []
        holders: list[tuple[Path, Holder]] = []
        for path, reading in readings.items():
            with self._skipping(path):
                apply_additions(reading.found, [], is_survey=True)
                tables += [self._table(path, each) for each in reading.found.tables]
                holders += [(path, each) for stack in reading.found.stacks for each in holders_of(stack)]
                holders += [(path, each) for find in reading.found.holders for each in find()]
            self._skipped += [
                f"a part of {self._name(path)} ({self._short(each)})" for each in reading.found.skipped[:1]
            ]
        functions, roles, used = [], [], {each.template for each in tables}
        for path, holder in sorted(holders, key=lambda each: (each[1].code is None, each[1].is_policy)):
            readings[path].renew_steps()
            role = self._role(path, holder)
            if readings[path].found.stacks and readings[path].found.skipped:  # that part may attach a policy
                role = attrs.evolve(role, is_certain=False)
            if role.grants:
                used.add(self._name(path))
            if holder.code is not None:
                functions.append(self._function(path, holder, role))
            elif role.grants:
                roles.append(role)
        if self._chosen and not used and not self._skipped:
            self._skipped.append("all templates (they have no table, and no policy for DynamoDB)")
        return Deployment(
            str(self._repository.root),
            tables,
            functions,
            roles,
            sorted(used),
            self._skipped,
            bool(self._chosen),
            is_searched=True,
            unbuilt=[] if self._chosen else list(self._repository.unbuilt()),
        )

    def _readings(self, paths: list[Path]) -> dict[Path, Reading]:
        """A file that another one includes only counts there, where it gets its parameters."""
        parts: list[LinkedPart] = []
        included: set[Path] = set()
        for path in (each for given in paths for each in self._parts(given)):
            if path.resolve() not in included and not has_values(path):
                parts.append(part := LinkedPart(path, partial(_read_path, path)))
                part.read(self._given)
                included |= set() if part.error else part.reading.included
        resolve_imports(parts, self._given)
        self._skipped += [
            f"{self._name(each.path)} ({self._short(each.error)})" for each in parts if each.error
        ]
        return {
            each.path: each.reading
            for each in parts
            if not each.error and each.path.resolve() not in included - each.reading.included
        }

    def _parts(self, path: Path) -> list[Path]:
        with self._skipping(path):
            is_whole = not path.is_dir() or (configuration_paths(path) and not cdk.is_assembly(path))
            return [path] if is_whole else [each for each, _ in parts_of(path)]
        return []

    @contextmanager
    def _skipping(self, path: Path) -> Iterator[None]:
        try:
            yield
        except UNREADABLE as error:
            self._skipped.append(f"{self._name(path)} ({self._short(cause_of(error, path))})")

    def _name(self, path: Path) -> str:
        whole = next((each for each in path.parents if each.name == ASSEMBLY), path)
        name = Path(os.path.relpath(whole, self._repository.root)).as_posix()
        return "*.tf" if name == "." else name

    def _short(self, reason: object) -> str:
        text = (
            str(reason)
            .replace(f"{self._repository.root}{os.sep}", "")
            .replace(f"{self._repository.top}{os.sep}", "")
        )
        text = _PYTHON_ERROR.sub(WRONG_STRUCTURE, without_no_echo(text, self._given.no_echo))
        return STAND_IN.sub("…", text.partition(": give ")[0].partition(", and may have")[0])

    def _is_current(self, path: Path) -> bool:
        """The output of `cdk synth` may be older than the app."""
        return bool(self._chosen) or ASSEMBLY not in path.parts

    def _place(self, source: Source) -> Locator:
        @cache
        def place() -> Location:
            number = int(str(source).removeprefix(source.name)[1:] or 1)
            lines = (source.text or text_in(Path(source.name))).split("\n")
            return Location(
                self._repository.shown(source.name),
                number,
                code="".join(lines[number - 1 : number]).strip()[:120],
            )

        return place

    def _table(self, path: Path, table: DeclaredTable) -> DeployedTable:
        request = table.request
        ttl = request.get(TIME_TO_LIVE) or {}
        is_enabled, attribute = ttl.get("Enabled", True), ttl.get("AttributeName")
        policy = request.get("ResourcePolicy") or '{"Statement": []}'
        document = orjson.loads(policy) if policy.lstrip().startswith("{") else {"Statement": {"Action": "*"}}
        name = str(request["TableName"])
        return DeployedTable(
            name,
            table.label or name,
            self._place(table.source),
            self._name(path),
            TableSchema.of(request),
            expiry=attribute if is_enabled else None,
            disabled_expiry=None if is_enabled else attribute,
            grants=self._grants(_statements([document], table.source)),
            reference=table.reference,
            is_certain=table.is_certain and self._is_current(path),
        )

    def _grants(self, statements: list[dict[str, Any]]) -> list[Grant]:
        return [grant for each in statements for grant in grants_of(each, self._place(each[SOURCE]))]

    def _role(self, path: Path, holder: Holder) -> Role:
        """A role or a policy that an earlier holder has is left empty."""
        start = len(self._survey.choices)
        role = Role(STAND_IN.sub("…", holder.name), self._place(holder.source))
        try:
            found = holder.read()
            statements, boundary = (
                _statements(found.get(each, ()), holder.source) for each in ("policy", "boundary")
            )
        except UNREADABLE as error:
            return attrs.evolve(role, gap=self._short(cause_of(error, holder.source)))
        grants = self._grants([each for each in statements if "Principal" not in each])
        if not holder.is_policy:
            principal = found.get("handle") or (path, found.get("principal"))
            if holder.code is None and principal in self._attached:
                return role
            self._attached |= {principal, *((path, each.actions, each.resources) for each in grants)}
        elif not holder.has_unknown_role:
            grants = [each for each in grants if (path, each.actions, each.resources) not in self._attached]
        is_boundary_known = boundary and not any(GAP in each for each in boundary)
        return attrs.evolve(
            role,
            grants=grants,
            boundary=self._grants(boundary) if is_boundary_known else None,
            undecided=self._survey.actions_since(start),
            is_certain=self._is_current(path),
            gap=next((self._short(each[GAP]) for each in statements if GAP in each), ""),
            is_loose=holder.is_policy,
        )

    def _function(self, path: Path, holder: Holder, role: Role) -> DeployedFunction:
        assert holder.code is not None
        variables, entry, package = {}, None, None
        with suppress(*UNREADABLE):
            for name, evaluate in holder.variables():
                with suppress(*UNREADABLE):
                    variables[name] = str(evaluate()).rpartition(":table/")[2]
        with suppress(*UNREADABLE):
            if not has_unknown((code := holder.code()).handler):
                entry, package = self._entry_points.find(code)
        if entry is None and package is None and role.grants:
            self._skipped.append(f"the handler of {role.name} (its source was not found)")
        elif entry is None and package is None and role.gap:
            self._skipped.append(f"the role of {role.name} ({role.gap})")
        return DeployedFunction(role.name, self._name(path), role, variables, entry, package)


def _read_path(path: Path, reading: Reading) -> None:
    (terraform.read_directory if path.is_dir() else read_file)(reading, path)


def _statements(documents: Sequence[Mapping[str, Any]], owner: Source) -> list[dict[str, Any]]:
    return [
        {SOURCE: document.get(SOURCE, owner), **each}
        for document in documents
        for each in listed(document["Statement"])
    ]
