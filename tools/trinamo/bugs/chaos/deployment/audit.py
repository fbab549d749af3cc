"""Checks single requests against a deployment: it finds their runners, matches their tables, and reports each mismatch.

It needs no repeat of a call, so it also covers calls that chaos cannot examine. For each request site that it cannot check,
it notes a *remedy*: what the user can do so that the site is checked. The summary shows the remedies.
"""

from collections.abc import Collection, Iterator, Mapping
from functools import lru_cache
from typing import Final

from trinamo.access.accesses import Access, Action, ApiCall
from trinamo.access.schemas import TableSchema
from trinamo.bugs.chaos.coverage import Coverage, name_of
from trinamo.bugs.chaos.deployment.differences import TablePair
from trinamo.bugs.chaos.deployment.matching import LocalTable, Match, index_name, match_of
from trinamo.bugs.chaos.deployment.model import DeployedTable, Deployment, Link, Mismatch, Runners
from trinamo.bugs.chaos.deployment.permissions import Judgment, Permission, RolesAnswer
from trinamo.bugs.chaos.deployment.reach import ANY_SETTING, ASSUMES_ROLE, CALL_HANDLERS, RESOLVE_ROLE, Reach
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.runs import Request
from trinamo.bugs.findings.model import Finding, comment_sign
from trinamo.permissions.needs import Need, needs_of
from trinamo.permissions.unknown_names import has_unknown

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

NEEDS_DEPLOYMENT: Final = frozenset({*EXPLANATIONS, "expired_item", "never_expires"})
"""The kinds for which the templates are read."""

_KEPT_MAX: Final = 4_096  # tests may give each table a random name
_NAME_LINES: Final = "send the caller header with lines of code"
_UNCHECKED: Final = (RolesAnswer.UNKNOWN_ROLE, RolesAnswer.NO_ROLE)
_INVALID: Final = ("SerializationException", "ResourceNotFoundException")


class Audit:
    """The check of all requests of a suite. `kinds` are the kinds of findings that the user has selected.

    `environment` is that of the code under test. What the audit checks and skips goes into `coverage`.
    """

    def __init__(
        self,
        deployment: Deployment,
        coverage: Coverage,
        kinds: Collection[str],
        environment: Mapping[str, str],
        setting: str = ANY_SETTING,
    ) -> None:
        self.deployment = deployment
        self.kinds = EXPLANATIONS.keys() & set(kinds) if deployment.templates else set()
        self.runners = lru_cache(_KEPT_MAX)(deployment.runners)
        self._judge = lru_cache(_KEPT_MAX)(Permission.judge)
        self._coverage = coverage
        self._is_alone = set(kinds) <= EXPLANATIONS.keys()
        """Whether only the audit's kinds are selected. The run has then done its work without disturbing a request."""
        self._environment = environment
        self._variables = {name for each in deployment.functions for name in each.variables}
        self._tables: dict[str, LocalTable] = {}
        subject = "a role" if PERMISSION in kinds else "a table"
        # The summary describes the audit only if it gets a `subject`. `is_searched` is False if the user has turned it off.
        is_on = deployment.is_searched and not EXPLANATIONS.keys().isdisjoint(kinds)
        # Many projects have no template, and would get the same hint after every run.
        is_of_interest = deployment.has_met_template or deployment.is_verbose or self._is_alone
        coverage.deployment = self._reach = Reach(
            subject if is_on and is_of_interest else "",
            set(deployment.templates),
            set(deployment.skipped),
            set(deployment.unbuilt),
            setting=setting,
        )

    def meet(self, name: str, schema: TableSchema | None, expiry: str | None) -> None:
        """Record a local table and the variables that hold its name. Call it while the environment is as the test has set it."""
        variables = frozenset(
            each
            for each in self._variables
            if self._environment.get(each, "").rpartition(":table/")[2] == name
        )
        # Move the table to the end, so that the least recently met table is dropped first. A variable above may
        # hold an ARN.
        self._tables.pop(name, None)
        self._tables[name] = LocalTable(name, schema, expiry, variables)
        if len(self._tables) > _KEPT_MAX:
            del self._tables[next(iter(self._tables))]

    def findings(
        self, request: Request, *, arranges: bool = False, can_confirm: bool = True
    ) -> Iterator[Finding]:
        """Yield the findings about one request. Without `can_confirm`, they are only advice.

        `arranges` says that a fixture has sent the request. A fixture may use any code of the project to prepare its data. So its
        requests, like those of the test's own code, count only if a handler is on the stack.
        """
        sender, runners = request.sender, self.runners(request.site.lines)
        is_of_test = arranges or sender.is_test_code or not request.site.lines
        if not (arranges or sender.is_test_code or sender.lines) and sender.caller == "A":
            # Without lines of code, the request may be the test's own. A rival's write has no lines either, but it is B's.
            self._skip(request, _NAME_LINES)
        if runners.functions:
            self._reach.deployed.add(name_of(request.site))
        is_invalid = request.validation_error is not None or (
            request.error and request.error.code in _INVALID
        )
        if is_invalid or (is_of_test and runners.link is not Link.HANDLER):
            return
        for part in request.accesses:
            # Skip a part without a valid table, one for a stream or a backup (which has a `suffix`), and the
            # creation of a table.
            if part.table is None or part.suffix or part.action is Action.CREATE:
                continue
            local = self._local(request, part)
            match = match_of(self.deployment, local, part, runners)
            if match is None:
                self._skip(
                    request,
                    f"{self._reach.name_templates} (the table {local.name} matches no single deployed table)",
                )
                continue
            # A comment `chaos: accept` drops the findings of a kind. The site still counts as checked.
            kinds = self.kinds - sender.accepted
            self._coverage.kinds.update(kinds if self._is_alone else ())
            # Without the check of roles, a matched table is enough for a site to count as checked.
            if PERMISSION not in self.kinds:
                self._reach.checked.add(name_of(request.site))
            if TABLE in kinds:
                found = [next(each.differences(part), None) for each in self._pairs(local, match)]
                yield from _agreed(
                    TABLE, request, part, match, found, can_confirm and self._is_own(match, runners)
                )
            if PERMISSION in self.kinds:
                judgments = list(self._permissions(request, part, match, runners))
                self._count(request, runners, {each.outcome for each in judgments})
                found = [each.mismatch for each in judgments if PERMISSION in kinds]
                yield from _agreed(PERMISSION, request, part, match, found, can_confirm and match.is_certain)

    def tables_of(self, request: Request) -> list[DeployedTable]:
        """Return what the first table of a request is deployed as, such as one table for each stage."""
        match = self._first_match(request)[1] if self.deployment.tables else None
        return match.tables if match else []

    def expiry_of(self, request: Request) -> str | None:
        """Return the TTL attribute of a request's first table: that of the tests, or else the deployed one."""
        deployed = (each.expiry for each in self.tables_of(request) if not has_unknown(each.expiry))
        return request.expiry or next(filter(None, deployed), None)

    def pair_of(self, request: Request) -> tuple[TablePair, bool] | None:
        """Return the first table of a request with its one deployed table, and whether that is certain."""
        local, match = self._first_match(request)
        if match is None or len(pairs := self._pairs(local, match)) != 1:
            return None
        return pairs[0], self._is_own(match, self.runners(request.site.lines)) and pairs[0].table.is_certain

    def _first_match(self, request: Request) -> tuple[LocalTable, Match | None]:
        local, runners = self._local(request, request.accesses[0]), self.runners(request.site.lines)
        return local, match_of(self.deployment, local, request.accesses[0], runners)

    def _is_own(self, match: Match, runners: Runners) -> bool:
        """Whether a match is certain, and its tables are in the runners' templates or in those that the user has named.

        In a large repository, another project may have a table of the same name.
        """
        templates = {each.template for each in runners.functions}
        is_linked = self.deployment.is_chosen or all(each.template in templates for each in match.tables)
        return match.is_certain and is_linked

    def _local(self, request: Request, part: Access) -> LocalTable:
        """Return the local table of a part, with the variables that hold its name in this process or in the sender's."""
        assert part.table is not None
        name = part.table.name
        if request.schema is not None and part is request.accesses[0]:
            self.meet(name, request.schema, request.expiry)
        elif name not in self._tables:
            self.meet(name, None, None)
        # A test in another process sends its table variables with each request, as `NAME=value`.
        pairs = (each.partition("=") for each in request.sender.variables)
        declared = {variable for variable, _, value in pairs if value == part.name}
        return self._tables[name]._replace(variables=self._tables[name].variables | declared)

    def _pairs(self, local: LocalTable, match: Match) -> list[TablePair]:
        return [TablePair(self.deployment, local, each, each.schema) for each in match.tables if each.schema]

    def _permissions(
        self, request: Request, part: Access, match: Match, runners: Runners
    ) -> Iterator[Judgment]:
        """Yield one judgment for each table of the match."""
        assert part.table is not None
        # The first need is the IAM action on this part's table. It is no `Need` if that action cannot be told.
        call = ApiCall(request.operation, request.parameters, part.table.account, part.table.region)
        need, *_ = needs_of(call, [part.as_sent])
        for table in match.tables:
            # `index` is "" for the table itself, and None if the deployed name of the index is unknown.
            index = (
                index_name(self.deployment, table, self._tables[part.table.name], part.index)
                if part.index
                else ""
            )
            if isinstance(need, Need) and index is not None:
                permission = Permission(self.deployment, need.action, table, index and f"/index/{index}")
                yield self._judge(permission, runners, is_table_certain=match.is_certain)
            else:
                yield Judgment(RolesAnswer.NO_ROLE)

    def _count(self, request: Request, runners: Runners, outcomes: set[RolesAnswer]) -> None:
        """Note that a site was checked against a role, or else what would help."""
        if outcomes.isdisjoint(_UNCHECKED):
            self._reach.checked.add(name_of(request.site))
            if runners.link is Link.HANDLER:
                self._reach.of_handlers.add(name_of(request.site))
        elif RolesAnswer.UNKNOWN_ROLE in outcomes:
            # A role's `gap` says why the templates may not show all its permissions. Name the nearest role that has one.
            roles = [each.role for each in (*runners.functions, *self.deployment.functions)]
            role = next(each for each in (*roles, *self.deployment.roles) if each.gap)
            names = {role.name, *(each.role.name for each in runners.functions if each.role.gap == role.gap)}
            named = ", ".join(sorted(names)) if role.gap == ASSUMES_ROLE else role.name
            self._skip(request, f"{RESOLVE_ROLE}{named} ({role.gap})")
        elif runners.link is Link.HANDLER:
            self._skip(request, "set the function's table variable in the test")
        else:
            has_handlers = any(each.entry for each in self.deployment.functions)
            self._skip(
                request,
                CALL_HANDLERS if has_handlers else f"{self._reach.name_templates}, also those with the roles",
            )

    def _skip(self, request: Request, remedy: str) -> None:
        self._reach.remedies[name_of(request.site)] = remedy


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
