"""Decides which data a test begins with. It is a pure state machine (docs/design/test-data.md).

Data belongs to the scope that wrote it, and ends with that scope. The data is a list of *parts*, each with what one scope
wrote in one stretch of time. Events say which scope is running. `next_action` then says how to give that scope its *view*,
which is the list of parts that it sees.

1. A test with a fixture of the plugin, and the outermost `mock_dynamodb`, are a *block*. A block sees the parts of the run and
   of live fixtures, and its own part ends with it. Blocks inside it share its data.
2. A class, module or session fixture owns what its setup writes.
3. A test that has only `dynamodb_module` or `dynamodb_session` writes for that *sharing* fixture. Blocks see these writes only
   if no block and no other sharing fixture came before them.
4. With `--trinamo`, other tests write for the whole run, as with DynamoDB Local. So does a fixture that serves such a test.
   A block sees only the parts of those fixtures that it requests.
5. What is written for moto ends when moto resets. It is separate from the parts of rule 4. A scope that begins while moto's
   mock has data joins that data.
"""

from collections.abc import Iterator
from enum import Enum, auto
from itertools import count
from typing import NamedTuple

import attrs

from trinamo.testing.shared.options import Kind, Options, WrongOptions


class Role(Enum):
    RUN = auto()
    SHARING = auto()
    """`dynamodb_session`, `dynamodb_module`, `dynamodb_class`, or the setup of a class that `mock_dynamodb` decorates."""
    FIXTURE = auto()
    FOREIGN = auto()
    """A fixture that also serves tests which do not use Trinamo."""
    TEST = auto()
    MOCK = auto()
    MOTO = auto()


@attrs.define(eq=False)
class Scope:
    """`name` is that of a fixture. `options` name its tables, and the kind of cluster that it needs."""

    role: Role
    name: str = ""
    options: Options = attrs.Factory(lambda: Options("the test"))
    width: int = 0
    """Of a sharing fixture: 0 for a class, 1 for a module, 2 for the session."""
    number: int = 0
    is_sealed: bool = False
    """Of a sharing fixture: whether blocks no longer see what its tests write."""
    has_sent: bool = False
    fixtures: set[str] = attrs.Factory(set)
    """The fixtures whose data it has asked for."""
    viewer: "_Viewer | None" = None


class Audience(Enum):
    """Who sees a part, besides its writer."""

    EVERYONE = auto()
    SHARING_TESTS = auto()
    OTHER_TESTS = auto()


class Writer(NamedTuple):
    """Its writes end with the first of its owners."""

    owners: tuple[Scope, ...]
    audience: Audience = Audience.EVERYONE


class Part(NamedTuple):
    """What a writer has written, or else the `tables` that its scope has declared."""

    number: int
    writer: Writer
    kind: Kind
    tables: Options | None = None


class View(NamedTuple):
    parts: tuple[Part, ...]
    writer: Writer
    kind: Kind


class Save(NamedTuple):
    """Take a checkpoint for `part`. It has the changes since the parts `below`. Report the result with `Scopes.saved`."""

    part: Part
    below: tuple[Part, ...]


class Show(NamedTuple):
    """Give the cluster the data of a view. With `resets`, also end faults, triggers and usage. Then call `Scopes.shown`."""

    view: View
    resets: bool


class RunningTest(NamedTuple):
    fixtures: frozenset[str]
    has_block: bool


class _Viewer(NamedTuple):
    """With neither `is_fresh` nor `sharing`, it is a test that does not use Trinamo."""

    is_fresh: bool
    sharing: Scope | None = None


_FRESH = _Viewer(True)
_OTHER = _Viewer(False)
_BLOCKS = (Role.TEST, Role.MOCK)


class Scopes:
    """`default` is the kind of cluster that the settings ask for."""

    def __init__(self, default: Kind) -> None:
        self.parts: list[Part] = []
        self.fresh_starts = 0
        """Counts the scopes that began without the writes of earlier tests, and the resets of moto."""
        self._default = default
        self._switched: Kind | None = None
        self._numbers = count(1)
        self._run, self._moto = Scope(Role.RUN, "the run"), Scope(Role.MOTO, "moto's mock")
        self._live = [self._run, self._moto]
        self._test: RunningTest | None = None
        self._setups: list[Scope] = []
        self._blocks: list[Scope] = []  # all open ones, also those that share the data of another
        self._block: Scope | None = None  # the one that owns their data
        self._has_begun = False
        self._is_for_moto = self._moto_has_data = self._moto_reset_is_due = False
        self._shown: View | None = None
        self._is_saved = self._is_stale = False

    def __repr__(self) -> str:
        return f"<Scopes {[each.name or each.role.name for each in self._live]} parts={len(self.parts)}>"

    @property
    def open_blocks(self) -> int:
        return len(self._blocks)

    @property
    def is_in_setup(self) -> bool:
        """Whether a fixture owns what is written now."""
        return self._shown is not None and self._shown.writer.owners[0] in self._setups

    @property
    def has_fixtures(self) -> bool:
        """Whether a fixture has prepared the cluster, and may hold its snapshots or keys."""
        return any(each.writer.owners[0].role in (Role.SHARING, Role.FIXTURE) for each in self.parts)

    # -- events -----------------------------------------------------------------------------------------------

    def switch(self, kind: Kind) -> None:
        """`--trinamo` is given. Tests that do not use Trinamo get this kind of cluster."""
        self._switched = kind

    def begin_test(self, test: RunningTest, *, moto_is_active: bool) -> None:
        self._test, self._has_begun = test, True
        self._expect_requests(moto_is_active)

    def end_test(self) -> None:
        self._test = None

    def begin(self, scope: Scope, *, moto_is_active: bool, continues: bool = False) -> bool:
        """Begin a block, or the setup of a fixture. Return False if it joins the data of another scope.

        A block that `continues` takes the data of the block before it, if nothing else has used the cluster since.
        """
        self._has_begun, scope.number = True, next(self._numbers)
        joins_moto = self._block is None and self._moto_has_data and moto_is_active
        if joins_moto and scope.role in (*_BLOCKS, Role.SHARING):
            self._is_for_moto = True
        if scope.role in _BLOCKS:
            return self._begin_block(scope, joins_moto=joins_moto, continues=continues)
        if self._is_in_mock or (scope.role is Role.SHARING and (joins_moto or self._has_joined_moto)):
            return False
        for outer in (*self._setups, *self._blocks):
            outer.fixtures.add(scope.name)
        if self._test is not None:
            self._test = self._test._replace(fixtures=self._test.fixtures | {scope.name})
        scope.viewer = self._viewer_of(scope)
        self._live.append(scope)
        self._setups.append(scope)
        self._expect_requests(moto_is_active)
        if scope.role is Role.SHARING:
            self._start_fresh(besides=scope)
        return True

    def _begin_block(self, scope: Scope, *, joins_moto: bool, continues: bool) -> bool:
        is_inside = bool(self._blocks) or joins_moto
        self._blocks.append(scope)
        if is_inside:
            return False
        shown = self._shown
        if continues and shown is not None and (ended := shown.writer.owners[0]).role in _BLOCKS:
            self._block = ended
            self._live.append(ended)
            self.parts += [each for each in shown.parts if ended in each.writer.owners]
            return False
        self._block, scope.viewer = scope, _FRESH
        scope.fixtures |= self._requested()
        self._live.append(scope)
        self._start_fresh()
        return True

    def _start_fresh(self, besides: Scope | None = None) -> None:
        self.fresh_starts += 1
        for each in self._live:
            each.is_sealed |= each is not besides and each not in self._setups

    def end_setup(self, scope: Scope) -> None:
        if scope in self._setups:
            self._setups.remove(scope)

    def begin_teardown(self, scope: Scope) -> None:
        """A teardown runs on the data of the last test, unless that lacks the fixture's data."""
        own = {each.number for each in self.parts if scope in each.writer.owners}
        shown = set() if self._shown is None else {each.number for each in self._shown.parts}
        if scope in self._live and (not own <= shown or self._outlasts(scope)):
            self._setups.append(scope)

    def end(self, scope: Scope) -> None:
        self.end_setup(scope)
        if scope in self._blocks:
            self._blocks.remove(scope)
            if not self._blocks:
                self._end_block()
        elif scope in self._live:
            self._remove(scope)

    def restart_block(self) -> None:
        """Discard what the open blocks have written. If they have joined moto's data, discard that."""
        if (ended := self._block) is None:
            self._replace_moto()
            self._moto_has_data = self._is_for_moto = True
            return
        self._remove(ended)
        self._block = attrs.evolve(ended, number=next(self._numbers))
        self._live.append(self._block)

    def _replace_moto(self) -> None:
        self._remove(self._moto)
        self._moto = Scope(Role.MOTO, self._moto.name)
        self._live.append(self._moto)

    def _end_block(self) -> None:
        if self._block is not None:
            self._remove(self._block)
        self._block = None
        if self._moto_reset_is_due:
            self.moto_resets()

    def _remove(self, scope: Scope) -> None:
        self._live.remove(scope)
        if self._outlasts(scope):
            heir = Writer((self._run,), Audience.OTHER_TESTS)

            def passed_on(part: Part) -> Part:
                return part._replace(writer=heir) if scope in part.writer.owners else part

            self.parts = list(map(passed_on, self.parts))
            if (shown := self._shown) is not None:
                writer = heir if scope in shown.writer.owners else shown.writer
                self._shown = shown._replace(parts=tuple(map(passed_on, shown.parts)), writer=writer)
        self.parts = [each for each in self.parts if scope not in each.writer.owners]

    def _outlasts(self, scope: Scope) -> bool:
        return scope.role is Role.FOREIGN and self._switched is not None

    def request(self, *, for_moto: bool | None) -> None:
        """A request is about to be sent. `for_moto` is None if it names no endpoint, and no mock of moto is started."""
        self._is_for_moto = self._moto_has_data if for_moto is None else for_moto
        if self._setups and not (fixture := self._setups[-1]).has_sent:
            # It may have set variables by now, on which its declared tables depend.
            fixture.has_sent, self._is_stale = True, fixture.role is not Role.SHARING
        if self._is_for_moto and self._block is None and self._sharing_of_moto() is None:
            self._moto_has_data = True

    def moto_resets(self) -> bool:
        """End the data of moto. Return whether the cluster must change at once, because a subprocess may come next."""
        self._moto_reset_is_due = self._has_joined_moto
        if self._moto_reset_is_due:
            return False
        was_shown = self._shown is not None and self._moto in self._shown.writer.owners
        had_data, self._moto_has_data = self._moto_has_data, False
        self._replace_moto()
        if self._blocks:
            return False
        self.fresh_starts += 1
        self._expect_requests(True)
        return had_data or not was_shown

    def _expect_requests(self, moto_is_active: bool) -> None:
        """Choose the side for the requests that the plugin cannot see, such as those of a subprocess."""
        has_others = any(self._is_of_others(each.writer) for each in self.parts)
        if self._shown is not None and self._is_of_others(self._shown.writer):
            has_others |= bool(self._shown.parts)
        self._is_for_moto = (
            self._switched is not None and moto_is_active and (self._moto_has_data or not has_others)
        )

    def _is_of_others(self, writer: Writer) -> bool:
        return writer.audience is Audience.OTHER_TESTS or writer.owners[0].role is Role.FOREIGN

    def discard_data(self) -> None:
        """Forget what any scope has written. The scopes keep their declared tables."""
        self._shown, self._is_saved = None, False
        self.parts = [each for each in self.parts if each.tables is not None]

    # -- actions ----------------------------------------------------------------------------------------------

    @property
    def has_ended_mock(self) -> bool:
        """Whether the cluster has only the data of a mock that has stopped. `start(reset=False)` may take it."""
        shown = self._shown
        return shown is not None and shown.writer.owners[0].role is Role.MOCK and not self.parts

    @property
    def kind(self) -> Kind | None:
        return None if self._shown is None else self._shown.kind

    def next_action(self) -> Save | Show | None:
        """Return the next step toward the view of the scope that is running. Raises `WrongOptions`."""
        shown, writer = self._shown, self._writer()
        if writer is None:
            return None
        is_live = shown is not None and all(each in self._live for each in shown.writer.owners)
        if shown is not None and is_live and not self._is_saved:
            if shown.writer == writer and not self._is_stale and shown == self._view(writer):
                return None
            return self._save(shown)
        return Show(self._view(writer), self._resets(writer, is_live))

    def saved(self, save: Save, *, has_changes: bool) -> None:
        shown, self._is_saved = self._shown, True
        assert shown is not None
        absorbed = shown.parts[len(save.below) :]
        if has_changes or absorbed:
            place = self.parts.index(absorbed[-1]) + 1 if absorbed else len(self.parts)
            self.parts.insert(place, save.part)
            self.parts = [each for each in self.parts if each not in absorbed]
            self._shown = shown._replace(parts=(*save.below, save.part))
        elif (owner := shown.writer.owners[0]).role in (Role.FIXTURE, Role.FOREIGN):
            own = [each for each in self.parts if owner in each.writer.owners]
            if all(each.tables is not None for each in own):  # it has nothing to do with DynamoDB
                self.parts = [each for each in self.parts if each not in own]

    def showing(self) -> None:
        """A `Show` begins. If it fails, the cluster's data is unknown."""
        self._shown = None

    def shown(self, show: Show) -> None:
        self.parts += [each for each in show.view.parts if each not in self.parts]
        self._shown, self._is_saved, self._is_stale = show.view, False, False

    def pause(self) -> None:
        """No further action follows now. If one has failed, the last writer may continue to write."""
        self._is_saved = False

    def _save(self, shown: View) -> Save:
        """The new part replaces the writer's last parts, so that their number stays small."""
        part, below = Part(next(self._numbers), shown.writer, shown.kind), list(shown.parts)
        later = [each for each in self.parts if not self._are_apart(each.writer, shown.writer)]
        while below and later and below[-1] == later.pop() and below[-1][1:] == part[1:]:
            below.pop()
        return Save(part, tuple(below))

    def _are_apart(self, one: Writer, other: Writer) -> bool:
        """Whether no view has the parts of both writers."""
        first, second = (each.audience is Audience.OTHER_TESTS for each in (one, other))
        rest = other if first else one
        return first != second and (rest.audience is Audience.SHARING_TESTS or self._moto in rest.owners)

    def _resets(self, writer: Writer, is_live: bool) -> bool:
        """The faults and triggers of a fixture last until the end of the first test after it."""
        if self._shown is None or not is_live:
            return True
        before, owner = self._shown.writer, writer.owners[0]
        is_new = owner.role in (*_BLOCKS, Role.SHARING) and all(
            owner not in each.writer.owners for each in self.parts
        )
        is_prepared = before.audience is Audience.EVERYONE and before.owners[0].role not in (
            Role.RUN,
            Role.MOTO,
        )
        return is_new and not is_prepared

    # -- views ------------------------------------------------------------------------------------------------

    @property
    def _is_in_mock(self) -> bool:
        return self._block is not None and self._blocks[0].role is Role.MOCK

    @property
    def _has_joined_moto(self) -> bool:
        return bool(self._blocks) and self._block is None

    def _requested(self) -> set[str]:
        """Return the fixtures of the test, with those that they have asked for as they ran."""
        names = set() if self._test is None else set(self._test.fixtures)
        return names.union(*(each.fixtures for each in self._live if each.name in names))

    def _sharing(self) -> Scope | None:
        """Return the narrowest sharing fixture of the test. Without `--trinamo`, any test can reach its data."""
        live = [each for each in self._live if each.role is Role.SHARING]
        requested = self._requested()
        own = [each for each in live if each.name in requested]
        return min(own or (live if self._switched is None else ()), key=lambda each: each.width, default=None)

    def _sharing_of_moto(self) -> Scope | None:
        """Return the fixture that also owns what is written under moto's mock now."""
        if self._moto_has_data:
            return None
        return next((each for each in self._setups if each.role is Role.SHARING), None) or self._sharing()

    def _viewer_of(self, fixture: Scope) -> _Viewer:
        """Return how a fixture that begins now sees the data."""
        if self._outlasts(fixture):
            return _OTHER
        is_fresh = self._block is not None or (self._test is not None and self._test.has_block)
        sharing = None if is_fresh or fixture.role is Role.SHARING else self._sharing()
        if sharing is None and (is_fresh or fixture.role is not Role.FOREIGN):
            return _FRESH
        return _Viewer(False, sharing)

    def _writer(self) -> Writer | None:
        """Return who owns what is written now. None means that the cluster stays as it is."""
        if self._block is not None and (self._is_in_mock or not self._has_inner_setup(self._block)):
            return Writer((self._block,))
        if self._is_for_moto and self._block is None and self._sharing_of_moto() is None:
            return Writer((self._moto,))
        if self._setups:
            return Writer((self._setups[-1],))
        if self._test is None or (self._test.has_block and not self._blocks):
            if not self._has_begun:
                return Writer((self._run,))
            return Writer((self._run,), Audience.OTHER_TESTS) if self._shown is None else None
        if (sharing := self._sharing()) is None:
            return Writer((self._run,), Audience.OTHER_TESTS)
        audience = Audience.SHARING_TESTS if sharing.is_sealed else Audience.EVERYONE
        return Writer((sharing, self._moto) if self._is_for_moto else (sharing,), audience)

    def _has_inner_setup(self, block: Scope) -> bool:
        return bool(self._setups) and self._setups[-1].number > block.number

    def _view(self, writer: Writer) -> View:
        owner = writer.owners[0]
        declares = owner.viewer is not None and (owner is self._block or owner in self._setups)
        if declares:
            viewer = owner.viewer or _FRESH
        else:
            viewer = _Viewer(False, owner if owner.role is Role.SHARING else None)
        names = owner.fixtures if owner.role in _BLOCKS else self._requested() | owner.fixtures
        parts = [each for each in self.parts if self._sees(writer, viewer, names, each)]
        parts = _in_one_account(parts, names | {owner.name})
        kind = self._kind_of(owner.options if declares else Options("the test"), viewer, parts)
        parts = [each for each in parts if _have_same_tables(each.kind, kind)]
        if declares and not any(each.tables is not None and owner in each.writer.owners for each in parts):
            parts.append(Part(-owner.number, Writer((owner,)), kind, owner.options))
        return View(tuple(parts), writer, kind)

    def _sees(self, writer: Writer, viewer: _Viewer, names: set[str], part: Part) -> bool:
        owner, audience = part.writer.owners[0], part.writer.audience
        if self._moto in part.writer.owners:
            return self._moto in writer.owners and owner in writer.owners
        if owner in writer.owners and owner is not self._run and audience is Audience.EVERYONE:
            return True
        if audience is Audience.SHARING_TESTS:
            return viewer.sharing is not None and part.number > viewer.sharing.number
        if owner.role in (Role.RUN, Role.FOREIGN):
            if self._moto in writer.owners:
                return False
            is_for_all = owner is self._run and audience is Audience.EVERYONE
            return is_for_all or viewer == _OTHER or owner.name in names
        return viewer != _OTHER or self._switched is None or owner.name in names or owner is self._block

    def _kind_of(self, options: Options, viewer: _Viewer, parts: list[Part]) -> Kind:
        """The account and the Regions are inherited. The data of the run can move to a cluster in another mode."""
        fixed = [each for each in parts if each.writer.owners[0].role not in (Role.RUN, Role.FOREIGN)]
        kind = (self._switched if viewer == _OTHER else None) or self._default
        if parts:
            first = (fixed or parts[::-1])[0].kind
            inherited = kind._replace(account=first.account, regions=first.regions)
            kind = first if fixed and not viewer.is_fresh else inherited
        kind = options.kind(kind)
        for part in parts:
            owner = part.writer.owners[0]
            if owner is not self._run:
                names = Kind._fields if part in fixed else ("account", "regions")
                for conflict in conflicts(part.kind, kind, owner, names):
                    raise conflict
        return kind


def _in_one_account(parts: list[Part], requested: set[str]) -> list[Part]:
    """Leave out the parts of other accounts than that of the requested fixtures. Only a conflict among those is an error."""

    def is_requested(part: Part) -> bool:
        return part.writer.owners[0].name in requested

    fixed = [each for each in parts if each.writer.owners[0].role not in (Role.RUN, Role.FOREIGN)]
    leader = next(iter([*filter(is_requested, parts), *fixed, *reversed(parts)]), None)
    return [
        each for each in parts if leader and (is_requested(each) or _have_same_tables(each.kind, leader.kind))
    ]


def _have_same_tables(one: Kind, other: Kind) -> bool:
    return (one.account, one.regions) == (other.account, other.regions)


def conflicts(
    present: Kind, wanted: Kind, owner: Scope | None = None, names: tuple[str, ...] = Kind._fields
) -> Iterator[WrongOptions]:
    """Yield an error for each option that differs from that of an owner's data."""
    named = owner is not None and owner.role in (Role.SHARING, Role.FIXTURE, Role.FOREIGN)
    source = f" (the data is from {owner.name})" if owner is not None and named else ""
    for name in names:
        has, wants = getattr(present, name), getattr(wanted, name)
        if has != wants:
            yield WrongOptions(
                f"tests that begin with prepared data must have the {name} in which it was prepared:"
                f" {has or 'the default'}, not {wants or 'the default'}{source}"
            )
