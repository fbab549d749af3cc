"""The state machine of scopes, driven as pytest drives it. No test loses a live scope's data, or sees an ended scope's."""

from collections import Counter
from itertools import count
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.testing.shared.options import Kind, Options, WrongOptions
from trinamo.testing.shared.scopes import Role, RunningTest, Save, Scope, Scopes

MOTO = Kind(account="123456789012", regions=True)
WIDTHS = {"module": 1, "session": 2}
BUILT_ON = {"session data": "dynamodb_session", "module data": "dynamodb_module"}
SESSION_WIDE = {"dynamodb_session", "session data", "session tables"}
OTHERS = Role.RUN, Role.FOREIGN
FIXTURES = ["session data", "session tables", "module data", "module tables"]


class Cluster:
    """Performs the actions on a set of writes, each of which is a unique name."""

    def __init__(self, *, is_switched=True):
        self.scopes, self.data, self.restarts = Scopes(Kind()), set(), 0
        self._parts = {}
        if is_switched:
            self.scopes.switch(MOTO)

    def settle(self):
        scopes = self.scopes
        while (action := scopes.next_action()) is not None:
            if isinstance(action, Save):
                self._parts[action.part.number] = own = self.data - self._union(action.below)
                scopes.saved(action, has_changes=bool(own))
            else:
                self.restarts += scopes.kind not in (None, action.view.kind)
                self.data = self._union(action.view.parts)
                scopes.shown(action)
        scopes.pause()

    def _union(self, parts):
        return set().union(*(self._parts[each.number] for each in parts if each.tables is None))

    def write(self, name, *, for_moto=False):
        """Return what a client finds before its write."""
        self.scopes.request(for_moto=for_moto)
        self.settle()
        found = set(self.data)
        self.data.add(name)
        return found

    def fixture(self, role, name, write=None, **options):
        scope = Scope(role, name, Options(name, **options), WIDTHS.get(name.removeprefix("dynamodb_"), 0))
        self.scopes.begin(scope, moto_is_active=False)
        self.settle()
        if write is not None:
            self.write(write)
        self.scopes.end_setup(scope)
        return scope

    def block(self, role=Role.TEST, *, moto_is_active=False, continues=False, **options):
        scope = Scope(role, options=Options("the test", **options))
        self.scopes.begin(scope, moto_is_active=moto_is_active, continues=continues)
        self.settle()
        return scope

    def test(self, *fixtures, has_block=True):
        self.scopes.begin_test(RunningTest(frozenset(fixtures), has_block), moto_is_active=False)


class Case(NamedTuple):
    module: int
    fixtures: list[str]
    has_block: bool
    mock: str | None

    @property
    def closure(self):
        """Its fixtures in pytest's order: the wider ones first, and each after those that it needs."""
        names = [name for each in self.fixtures for name in (BUILT_ON.get(each), each) if name]
        return sorted(names, key=lambda name: name not in SESSION_WIDE)

    @property
    def sharing(self):
        return next((each for each in ("dynamodb_module", "dynamodb_session") if each in self.closure), None)


CASES = st.builds(
    Case,
    st.integers(0, 2),
    st.lists(st.sampled_from(FIXTURES), unique=True),
    st.booleans(),
    st.sampled_from([None, None, "moto", "mock_dynamodb"]),
)


class Suite:
    """Runs tests under `--trinamo`, and knows who owns each write."""

    def __init__(self, cases):
        self.cluster, self.cases, self.numbers = Cluster(), cases, count()
        self.live = {}  # the scope and the write of each fixture
        self.ended, self.of_plain_tests, self.outlasting = set(), set(), set()
        self.shared = {"dynamodb_module": set(), "dynamodb_session": set()}

    def run(self, writes_at_import=False):
        self.at_import = {"at import"} if writes_at_import else set()
        for write in self.at_import:
            self.cluster.write(write)
        for case, following in zip(self.cases, [*self.cases[1:], None], strict=True):
            self.case = case
            self.cluster.test(*case.closure, has_block=case.has_block)
            for name in case.closure:
                if name not in self.live:
                    self._set_up(name, case)
            self._call(case)
            if following is None or following.module != case.module:
                self._end_module()
            self.cluster.scopes.end_test()
            assert len(self.cluster.scopes.parts) <= 40

    def _set_up(self, name, case):
        if name.startswith("dynamodb_"):
            self.live[name] = self.cluster.fixture(Role.SHARING, name), None
            return
        served = [each for each in self.cases if name in SESSION_WIDE or each.module == case.module]
        is_foreign = any(name in each.fixtures and not each.has_block and not each.sharing for each in served)
        write = f"{name} {next(self.numbers)}"
        self.live[name] = (
            self.cluster.fixture(Role.FOREIGN if is_foreign else Role.FIXTURE, name, write),
            write,
        )

    def _end_module(self):
        for name in [each for each in reversed(self.live) if each not in SESSION_WIDE]:
            scope, write = self.live.pop(name)
            self.cluster.scopes.begin_teardown(scope)
            self.cluster.scopes.end(scope)
            (self.outlasting if scope.role is Role.FOREIGN else self.ended).add(write)
        self.ended |= self.shared["dynamodb_module"]
        self.shared["dynamodb_module"] = set()

    def _call(self, case):
        cluster, write = self.cluster, f"test {next(self.numbers)}"
        blocks = [cluster.block()] if case.has_block else []
        if case.mock == "mock_dynamodb":
            blocks.append(cluster.block(Role.MOCK))
        if case.mock == "moto":
            cluster.scopes.moto_resets()
        found = cluster.write(write, for_moto=case.mock == "moto")
        assert cluster.write(f"{write} again", for_moto=case.mock == "moto") == found | {write}
        if case.mock == "moto":
            cluster.scopes.moto_resets()
        for block in reversed(blocks):
            cluster.scopes.end(block)
        self._check(case, found, {write, f"{write} again"}, has_block=bool(blocks))

    def _check(self, case, found, writes, *, has_block):
        assert not found & self.ended
        own = [self.live[name] for name in case.fixtures]
        is_on_moto = case.mock == "moto" and not has_block
        if is_on_moto:
            assert {write for scope, write in own if scope.role is Role.FIXTURE} <= found or not case.sharing
            assert not found & {write for scope, write in own if scope.role is Role.FOREIGN}
        else:
            assert {*self.at_import, *(write for _, write in own)} <= found
        if has_block or is_on_moto or case.sharing:
            assert not found & (self.of_plain_tests | self.outlasting)
        else:
            # A fixture for both kinds of tests may have inherited the default account from a Trinamo fixture.
            accounts = {
                each.kind.account
                for each in self.cluster.scopes.parts
                if each.writer.owners[0].role in OTHERS
            }
            assert self.of_plain_tests | self.outlasting <= found or None in accounts
        if case.sharing and not has_block:
            assert self.shared[case.sharing] <= found
        if has_block or is_on_moto:
            self.ended |= writes
        else:
            (self.shared[case.sharing] if case.sharing else self.of_plain_tests).update(writes)


@given(st.lists(CASES, min_size=1, max_size=25), st.booleans())
def test_no_test_loses_the_data_of_a_live_scope_or_sees_that_of_an_ended_one(cases, writes_at_import):
    suite = Suite(cases)
    try:
        suite.run(writes_at_import)
    except WrongOptions:
        # The only conflict: the test requests fixtures that earlier tests have set up in different accounts.
        requested = [suite.live[name][0] for name in suite.case.closure if name in suite.live]
        parts = [each for each in suite.cluster.scopes.parts if each.writer.owners[0] in requested]
        assert len({each.kind.account for each in parts}) == 2


def test_tests_that_take_turns_leave_few_parts():
    cases = [
        Case(0, [], False, None),
        Case(0, ["session data"], False, None),
        Case(0, [], True, None),
        Case(0, [], False, "moto"),
    ]
    suite = Suite(cases * 100)
    suite.run()
    assert max(Counter(each.writer for each in suite.cluster.scopes.parts).values()) <= 2


def test_a_test_inherits_the_account_of_a_fixture_and_takes_its_data_to_another_mode():
    cluster = Cluster()
    cluster.test("tables", has_block=False)
    cluster.fixture(Role.FOREIGN, "tables", "table")
    cluster.test("tables")
    cluster.block(mode="realistic")
    assert (cluster.data, cluster.scopes.kind) == ({"table"}, MOTO._replace(mode="realistic"))


def test_a_conflicting_option_names_the_fixture_and_loses_nothing():
    cluster = Cluster()
    cluster.test("countries")
    cluster.fixture(Role.FIXTURE, "countries", "DE")
    block = Scope(Role.TEST, options=Options("the test", throttling=True))
    cluster.scopes.begin(block, moto_is_active=False)
    with pytest.raises(WrongOptions, match=r"the throttling .* \(the data is from countries\)"):
        cluster.settle()
    cluster.scopes.end(block)
    cluster.block()
    assert (cluster.data, cluster.restarts) == ({"DE"}, 0)


def test_a_fixture_without_data_does_not_fix_the_mode():
    cluster = Cluster(is_switched=False)
    cluster.test("browser")
    cluster.fixture(Role.FIXTURE, "browser")
    cluster.block(mode="realistic")
    assert cluster.scopes.kind == Kind(mode="realistic")


def test_a_block_joins_the_data_of_motos_mock_and_delays_its_reset():
    cluster = Cluster()
    cluster.test()
    cluster.write("on moto", for_moto=True)
    block = cluster.block(moto_is_active=True)
    cluster.scopes.moto_resets()
    assert cluster.write("in the test", for_moto=None) == {"on moto"}
    cluster.scopes.end(block)
    assert cluster.write("later", for_moto=True) == set()


@pytest.mark.parametrize(("continues", "expected"), [(True, {"first"}), (False, set())])
def test_a_mock_without_a_reset_takes_the_data_of_the_one_before(continues, expected):
    cluster = Cluster(is_switched=False)
    first = cluster.block(Role.MOCK)
    cluster.write("first")
    cluster.scopes.end(first)
    cluster.block(Role.MOCK, continues=continues)
    assert cluster.data == expected
