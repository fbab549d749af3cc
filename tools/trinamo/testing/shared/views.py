"""Decides which parts a writer sees, and which kind of cluster has them. This is a pure function.

`_sees` implements docs/reference/pytest.md#tables-and-data, which says who sees which writes. A part is *fixed* if it was
prepared for tests that use Trinamo. A view with such a part must have that part's kind of cluster. The data of the run
and of other tests can move to a cluster of another kind, as long as its account and Regions stay.

The viewer `OTHER` stands for the other tests, which do not use Trinamo, and for their fixtures.
"""

from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from trinamo.testing.shared.options import Kind, Options, WrongOptions
from trinamo.testing.shared.parts import (
    OTHER,
    PROJECT_FIXTURES,
    Audience,
    Part,
    Role,
    Scope,
    View,
    Viewer,
    Writer,
)


class Viewpoint(NamedTuple):
    """All that the view of a writer depends on, besides the parts."""

    writer: Writer
    viewer: Viewer
    requested: Collection[str]
    """The names of the fixtures whose data it has asked for."""
    declares: bool
    """Whether the options of the writer's owner apply. They do for a block, and during a fixture's setup."""
    has_default_tables: bool = False
    """Whether the settings declare tables for every test."""


def view_of(point: Viewpoint, live: Sequence[Part], default: Kind, switched: Kind | None) -> View:
    """Return the view of a writer. Raises `WrongOptions` if its options conflict with the data that it sees.

    `live` are all parts that have not ended. `default` is the kind of cluster of the settings. `switched` is the kind for
    other tests, if `--trinamo` is given.
    """
    owner = point.writer.owner
    parts = [part for part in live if _sees(point, part, is_switched=switched is not None)]
    if point.viewer != OTHER and _has_own_tables(point, parts):
        parts = [part for part in parts if part.owner.role is not Role.RUN]
    parts = _in_one_account(parts, {*point.requested, owner.name})
    kind = _kind_of(point, parts, (switched if point.viewer == OTHER else None) or default)
    parts = [part for part in parts if _have_same_tables(part.kind, kind)]
    if point.declares and not any(part.tables is not None and part.owner is owner for part in parts):
        # Add the declared tables. Their number is negative, so that it differs from those of all saved parts.
        parts.append(Part(-owner.number, Writer(owner), kind, owner.options))
    return View(tuple(parts), point.writer, kind)


def _sees(point: Viewpoint, part: Part, *, is_switched: bool) -> bool:
    """Whether a part belongs to a view. The first case that applies decides."""
    writer, viewer = point.writer, point.viewer
    owner, audience = part.owner, part.writer.audience
    if part.writer.moto is not None:  # only moto's side sees it
        return writer.moto is not None and writer.ends_with(owner)
    # A scope sees what it has written itself. The run's parts have several audiences, so they are decided below.
    if owner is writer.owner and owner.role is not Role.RUN and audience is Audience.EVERYONE:
        return True
    if audience is Audience.SHARING_TESTS:  # only writes since the viewer's sharing fixture began
        return viewer.sharing is not None and part.began > viewer.sharing.number
    is_requested = owner.name in point.requested
    if not _is_fixed(part):
        # The part is of the run, or of a fixture that also serves other tests. moto's side sees neither. Everyone else sees
        # what was written at import, but the rest is only for other tests and for those that request the fixture.
        is_for_all = owner.role is Role.RUN and audience is Audience.EVERYONE
        return writer.moto is None and (is_for_all or viewer == OTHER or is_requested)
    # With `--trinamo`, other tests see prepared data only if they request its fixture.
    is_of_block = owner.role in (Role.TEST, Role.MOCK)
    return viewer != OTHER or not is_switched or is_requested or is_of_block


def _has_own_tables(point: Viewpoint, parts: Sequence[Part]) -> bool:
    """Whether a view brings its own tables, in place of those that were created at import."""
    owners = [point.writer.owner, *(each.owner for each in parts if _is_fixed(each))]
    return point.has_default_tables or any(
        each.options.tables or each.creates_table_of_run for each in owners
    )


def _is_fixed(part: Part) -> bool:
    """Whether a part fixes the kind of cluster, such as its mode and its throttling."""
    return part.owner.role not in (Role.RUN, Role.FOREIGN)


def _in_one_account(parts: list[Part], requested: Collection[str]) -> list[Part]:
    """Leave out the parts of other accounts or Regions. The parts of requested fixtures stay, so their conflicts are errors.

    The account is that of the first requested part, or else of the first fixed part, or else of the last part.
    """
    if not parts:
        return parts
    wanted = [part for part in parts if part.owner.name in requested]
    deciding = [*wanted, *filter(_is_fixed, parts), parts[-1]][0]
    return [part for part in parts if part in wanted or _have_same_tables(part.kind, deciding.kind)]


def _kind_of(point: Viewpoint, parts: Sequence[Part], default: Kind) -> Kind:
    """Return the kind of cluster for a view. Raises `WrongOptions` if it does not fit one of the parts.

    A writer inherits the account, the Regions and the nodes from its parts. Sharing tests, and fixtures inside a mock,
    inherit the rest too. The writer's own options then apply on top.
    """
    kind, fixed = default, list(filter(_is_fixed, parts))
    is_in_mock = any(each.owner.role is Role.MOCK for each in fixed)
    if fixed and (is_in_mock or not point.viewer.is_fresh):
        kind = fixed[0].kind
    elif parts:
        deciding = fixed[0] if fixed else parts[-1]
        kind = default._replace(account=deciding.kind.account, regions=deciding.kind.regions)
        if fixed:
            kind = kind._replace(nodes=deciding.kind.nodes)
    options = point.writer.owner.options if point.declares else Options("the test")
    kind = options.kind(kind)
    for part in parts:
        if part.owner.role is not Role.RUN:
            # A fixed part must match in all options, and any other only in those that locate its tables. Raise the first
            # conflict.
            names = Kind._fields if _is_fixed(part) else ("account", "regions")
            for conflict in conflicts(part.kind, kind, part.owner, names):
                raise conflict
    return kind


def _have_same_tables(one: Kind, other: Kind) -> bool:
    """Whether two kinds of clusters have their tables at the same addresses, so that data can move between them."""
    return (one.account, one.regions) == (other.account, other.regions)


def conflicts(
    present: Kind, wanted: Kind, owner: Scope | None = None, names: Iterable[str] = Kind._fields
) -> Iterator[WrongOptions]:
    """Yield an error for each option that differs from that of an owner's data."""
    source = ""
    if owner is not None and owner.role in (Role.SHARING, *PROJECT_FIXTURES):
        source = f" (the data is from {owner.name})"
    for name in names:
        has, wants = getattr(present, name), getattr(wanted, name)
        if has != wants and name == "nodes":
            yield WrongOptions(
                f"nodes=3 cannot apply to data that was prepared on one node{source}:"
                " run this test with -o dynamodb_nodes=3"
            )
        elif has != wants:
            yield WrongOptions(
                f"tests that begin with prepared data must have the {name} in which it was prepared:"
                f" {has or 'the default'}, not {wants or 'the default'}{source}"
            )
