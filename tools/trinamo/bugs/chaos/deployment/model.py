"""What a project deploys, as its templates declare it: functions, roles and tables.

A part `is_certain` if no parameter can change it. Only certain parts lead to confirmed findings.
File paths have the same form as in the stacks of requests, so that the two can be compared.
"""

from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from pathlib import PurePath
from typing import NamedTuple

import attrs

from trinamo.access.schemas import TableSchema
from trinamo.bugs.findings.model import Location

Locator = Callable[[], Location]
"""Returns the line that declares a part. Finding it takes longer than reading the template, so that is done on demand."""


@attrs.frozen(eq=False)
class Grant:
    """A statement of a policy. `actions` are patterns in lower case. `resources` are patterns such as `table/orders/index/*`."""

    actions: tuple[str, ...]
    resources: tuple[str, ...]
    place: Locator
    denies: bool = False
    not_action: bool = False
    """Whether it has `NotAction`, and so applies to all actions but these."""


@attrs.frozen(eq=False)
class Role:
    """An IAM role, with the statements of all its policies as `grants`."""

    name: str
    place: Locator
    grants: Sequence[Grant] = ()
    boundary: Sequence[Grant] | None = None
    """The statements of its permissions boundary, if it has one."""
    is_certain: bool = True
    undecided: frozenset[str] = frozenset()
    """The patterns of the actions that other values of the parameters may allow."""
    gap: str = ""
    """Why it may have permissions that the templates do not show. Empty if they show all."""
    is_loose: bool = False
    """Whether it is only a policy, for which the templates show no role."""


@attrs.frozen(eq=False)
class DeployedTable:
    """`label` is its logical ID. It has no `schema` if a function names it, but no template declares it."""

    name: str
    label: str
    place: Locator
    template: str
    schema: TableSchema | None = None
    expiry: str | None = None
    """Its TTL attribute."""
    disabled_expiry: str | None = None
    """The attribute that the template names for TTL without enabling it."""
    grants: Sequence[Grant] = ()
    """Those of its resource-based policy."""
    reference: str = ""
    """How its own template writes its ARN."""
    is_certain: bool = True


@attrs.frozen
class EntryPoint:
    """The code of a handler: its functions by path and name, and the `lines` of `path` that wrap them."""

    path: str
    functions: frozenset[tuple[str, str]]
    lines: range = range(0)
    is_certain: bool = True

    def has(self, line: Location) -> bool:
        name = line.function
        if not line.path.endswith(".py"):  # V8 adds the receiver, as in `Module.handler`
            name = name.removeprefix("Module.").removeprefix("Object.").removeprefix("exports.")
        return (line.path, name) in self.functions or (line.path == self.path and line.line in self.lines)


@attrs.frozen(eq=False)
class DeployedFunction:
    """`package` is the directory of its code."""

    name: str
    template: str
    role: Role
    variables: Mapping[str, str]
    entry: EntryPoint | None = None
    package: str | None = None


class Link(Enum):
    """What shows that a function sends a request. The examples are for `CodeUri: src` and `Handler: app.handler`."""

    HANDLER = auto()
    """The handler is on the stack: a test calls `app.handler`."""
    FILE = auto()
    """The test calls other code of the handler's file, such as the route `app.post_note`."""
    PACKAGE = auto()
    """The test calls code that is deployed with the function, such as `src/store.py`."""
    NONE = auto()


class Runners(NamedTuple):
    """The deployed functions that may send a request, and what shows that."""

    link: Link
    functions: tuple[DeployedFunction, ...] = ()


@attrs.frozen(eq=False)
class Deployment:
    """`roles` are those without a function. It `is_chosen` if a setting names its templates."""

    root: str = ""
    tables: Sequence[DeployedTable] = ()
    functions: Sequence[DeployedFunction] = ()
    roles: Sequence[Role] = ()
    templates: Sequence[str] = ()
    skipped: Sequence[str] = ()
    """The templates, or parts of them, that could not be used, each with its reason."""
    is_chosen: bool = False
    is_searched: bool = False
    """False if the check is off."""
    unbuilt: Sequence[str] = ()
    """The commands that would write further templates, such as "run `cdk synth` in infra"."""
    is_verbose: bool = False
    """Whether the user wants to hear of the check even if the project has no template."""

    @property
    def has_met_template(self) -> bool:
        """Whether a template was found or named, even one that is unusable or not yet built."""
        return bool(self.templates or self.skipped or self.unbuilt)

    def runners(self, lines: Sequence[Location]) -> Runners:
        """Return the functions that may run a stack. If one handler calls another, the outer one has the role."""
        if not lines:
            return Runners(Link.NONE)
        entries = {each: each.entry for each in self.functions if each.entry}
        # A stack begins with its innermost line. The links are tried from the strongest to the weakest.
        for line in reversed(lines):
            if found := tuple(each for each, entry in entries.items() if entry.has(line)):
                return Runners(Link.HANDLER, found)
        outermost = lines[-1].path
        of_file = tuple(each for each, entry in entries.items() if entry.path == outermost)
        if of_file:
            return Runners(Link.FILE, of_file)
        folders = PurePath(self.root, outermost).parents
        found = tuple(
            each for each in self.functions if each.package and PurePath(self.root, each.package) in folders
        )
        return Runners(Link.PACKAGE if found else Link.NONE, found)

    @property
    def table_variables(self) -> list[str]:
        """The environment variables in which functions get the name of a table."""
        names = {each.name for each in self.tables}
        return sorted(
            {
                name
                for each in self.functions
                for name, value in each.variables.items()
                if value in names and name.isidentifier()
            }
        )

    def is_configurable(self, name: str) -> bool:
        """Whether a function gets a name in an environment variable, so that tests may use another one."""
        return any(name in each.variables.values() for each in self.functions)


class Mismatch(NamedTuple):
    """Why a request would go wrong after a deployment."""

    text: str
    fix: str
    place: Locator
    is_certain: bool
