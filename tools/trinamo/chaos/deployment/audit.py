"""Checks single requests against a deployment. It needs no repeat, so it also covers calls that chaos cannot examine."""

from collections.abc import Collection, Iterator, Mapping
from functools import lru_cache
from typing import Final

from trinamo.access.accesses import Access, Action, ApiCall
from trinamo.access.schemas import TableSchema
from trinamo.chaos.coverage import Coverage
from trinamo.chaos.deployment.differences import TablePair
from trinamo.chaos.deployment.matching import LocalTable, Match, index_name, match_of
from trinamo.chaos.deployment.model import Deployment, Link, Mismatch, Runners
from trinamo.chaos.deployment.permissions import Permission
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.runs import Request
from trinamo.findings.model import Finding, comment_sign
from trinamo.permissions.needs import Need, needs_of

PERMISSION: Final = "missing_permission"
TABLE: Final = "table_mismatch"
EXPLANATIONS: Final = {
    PERMISSION: Explanation(
        "the code runs with its deployed role",
        "Tests run with all permissions. On AWS, a request without its permission fails with AccessDeniedException.",
        "Add the action and the resource to the role.",
    ),
    TABLE: Explanation(
        "the table is as its template declares it",
        "The tests create a table that differs from the deployed table.",
        "Change the template or the code, and create the tables of the tests from the template.",
    ),
}

_KEPT_MAX: Final = 4_096  # tests may give each table a random name
_SKIPPED_MAX: Final = 100
_INVALID: Final = ("ValidationException", "SerializationException", "ResourceNotFoundException")


class Audit:
    """`environment` is that of the code under test. What the audit uses and skips goes into `coverage`."""

    def __init__(
        self,
        deployment: Deployment,
        coverage: Coverage,
        kinds: Collection[str],
        environment: Mapping[str, str],
    ) -> None:
        self.deployment = deployment
        self.kinds = EXPLANATIONS.keys() & set(kinds) if deployment.templates else set()
        self.runners = lru_cache(_KEPT_MAX)(deployment.runners)
        self._missing = lru_cache(_KEPT_MAX)(Permission.missing)
        self._coverage = coverage
        self._is_alone = set(kinds) <= EXPLANATIONS.keys()
        """If so, the run has done its work without disturbing a request."""
        self._environment = environment
        self._variables = {name for each in deployment.functions for name in each.variables}
        self._tables: dict[str, LocalTable] = {}
        coverage.templates = set(deployment.templates)
        coverage.unresolved = set(deployment.skipped)

    def meet(self, name: str, schema: TableSchema | None, expiry: str | None) -> None:
        """Learn about a table of the tests, while the environment is as the test has set it."""
        variables = frozenset(
            each
            for each in self._variables
            if self._environment.get(each, "").rpartition(":table/")[2] == name
        )
        self._tables.pop(name, None)
        self._tables[name] = LocalTable(name, schema, expiry, variables)
        if len(self._tables) > _KEPT_MAX:
            del self._tables[next(iter(self._tables))]

    def findings(
        self, request: Request, *, arranges: bool = False, can_confirm: bool = True
    ) -> Iterator[Finding]:
        """A fixture `arranges` with any code of the project, so only its calls of a handler count."""
        sender, runners = request.sender, self.runners(request.site.lines)
        is_of_test = arranges or sender.is_test_code or not request.site.lines
        if not (arranges or sender.is_test_code or sender.lines) and sender.caller == "A":
            self._skip("requests without a line of code (they may be the test's own)")
        is_invalid = request.error is not None and request.error.code in _INVALID
        if is_invalid or (is_of_test and runners.link is not Link.HANDLER):
            return
        for part in request.accesses:
            if part.table is None or part.suffix or part.action is Action.CREATE:
                continue
            local = self._local(request, part)
            match = match_of(self.deployment, local, part, runners)
            if match is None:
                self._skip(f"the table {local.name} (it matches no single deployed table)")
                continue
            self._coverage.matches += 1
            kinds = self.kinds - sender.accepted
            self._coverage.kinds.update(kinds if self._is_alone else ())
            if TABLE in kinds:
                found = [next(each.differences(part), None) for each in self._pairs(local, match)]
                yield from _agreed(
                    TABLE, request, part, match, found, can_confirm and self._is_own(match, runners)
                )
            if PERMISSION in kinds:
                found = list(self._permissions(request, part, match, runners))
                yield from _agreed(PERMISSION, request, part, match, found, can_confirm and match.is_certain)

    def pair_of(self, request: Request) -> tuple[TablePair, bool] | None:
        """Return the first table of a request with its one deployed table, and whether that is certain."""
        local, runners = self._local(request, request.accesses[0]), self.runners(request.site.lines)
        match = match_of(self.deployment, local, request.accesses[0], runners)
        if match is None or len(pairs := self._pairs(local, match)) != 1:
            return None
        return pairs[0], self._is_own(match, runners) and pairs[0].table.is_certain

    def _is_own(self, match: Match, runners: Runners) -> bool:
        """In a large repository, another project may have a table of the same name."""
        templates = {each.template for each in runners.functions}
        is_linked = self.deployment.is_chosen or all(each.template in templates for each in match.tables)
        return match.is_certain and is_linked

    def _local(self, request: Request, part: Access) -> LocalTable:
        assert part.table is not None
        name = part.table.name
        if request.schema is not None and part is request.accesses[0]:
            self.meet(name, request.schema, request.expiry)
        elif name not in self._tables:
            self.meet(name, None, None)
        pairs = (each.partition("=") for each in request.sender.variables)
        declared = {variable for variable, _, value in pairs if value == part.name}
        return self._tables[name]._replace(variables=self._tables[name].variables | declared)

    def _pairs(self, local: LocalTable, match: Match) -> list[TablePair]:
        return [TablePair(self.deployment, local, each, each.schema) for each in match.tables if each.schema]

    def _permissions(
        self, request: Request, part: Access, match: Match, runners: Runners
    ) -> Iterator[Mismatch | None]:
        assert part.table is not None
        for function in runners.functions:
            if function.role.gap:
                self._skip(f"the role of {function.name} ({function.role.gap})")
        need, *_ = needs_of(
            ApiCall(request.operation, request.parameters, part.table.account, part.table.region), [part]
        )
        for table in match.tables:
            index = (
                index_name(self.deployment, table, self._tables[part.table.name], part.index)
                if part.index
                else ""
            )
            if isinstance(need, Need) and index is not None:
                permission = Permission(self.deployment, need.action, table, index and f"/index/{index}")
                yield self._missing(permission, runners, is_table_certain=match.is_certain)
            else:
                yield None

    def _skip(self, what: str) -> None:
        if len(self._coverage.unresolved) < _SKIPPED_MAX:
            self._coverage.unresolved.add(what)


def _agreed(
    kind: str, request: Request, part: Access, match: Match, found: list[Mismatch | None], can_confirm: bool
) -> Iterator[Finding]:
    """Yield a finding if each matched table has a mismatch."""
    mismatches = [each for each in found if each]
    if not found or len(mismatches) < len(found):
        return
    first, lines, explanation = mismatches[0], request.sender.lines, EXPLANATIONS[kind]
    confirmed = can_confirm and all(each.is_certain for each in mismatches)
    how = "" if match.by == "name" else f"; the table {part.name} was matched by its {match.by}"
    yield Finding(
        kind,
        confirmed,
        title=f"The outcome {'is' if confirmed else 'may be'} wrong when {explanation.event}",
        evidence=f"{first.text} ({first.place()}){how}",
        why=explanation.why,
        fix=first.fix,
        lines=lines,
        related=(first.place(),),
        request=f"{request.operation} on {part.name}",
        table=part.name,
        accept=f"{comment_sign(lines[0].path)} chaos: accept {kind}",
    )
