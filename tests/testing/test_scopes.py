"""The state machine of scopes, driven as pytest drives it. No test loses a live scope's data, or sees an ended scope's."""

from collections import Counter
from itertools import count
from typing import NamedTuple

import pytest
from hypothesis import given
from hypothesis import strategies as st

from trinamo.testing.routing.addressee import Moto, NotMoto
from trinamo.testing.shared.options import Kind, Options, WrongOptions
from trinamo.testing.shared.parts import Role, Scope, Width
from trinamo.testing.shared.scopes import RunningTest, Save, Scopes

MOTO = Kind(account="123456789012", regions=True)
BUILT_ON = {"session data": "dynamodb_session", "module data": "dynamodb_module"}
SESSION_WIDE = {"dynamodb_session", "session data", "session tables"}
OTHERS = Role.RUN, Role.FOREIGN
FIXTURES = ["session data", "session tables", "module data", "module tables"]


class Cluster:
    """Performs the actions on a set of writes, each of which is a unique name."""

    def __init__(self, *, is_switched=True):
        self.scopes, self.data, self.restarts = Scopes(Kind()), set(), 0
        self._parts, self.faults = {}, set()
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
                if action.resets:
                    self.faults.clear()
                scopes.shown(action)
        scopes.pause()

    def _union(self, parts):
        return set().union(*(self._parts[each.number] for each in parts if each.tables is None))

    def write(self, name, *, for_moto=False, on_server=False):
        """Return what a client finds before its write."""
        addressee = {True: Moto(), False: NotMoto.OTHER, None: NotMoto.AWS}[for_moto]
        self.scopes.request(addressee, moto_is_active=bool(for_moto) and not on_server)
        self.settle()
        found = set(self.data)
        self.data.add(name)
        return found

    def fixture(self, role, name, write=None, *, prepares_data=False, client=None, **options):
        scope = Scope(
            role, name, Options(name, **options), Width.SESSION if "session" in name else Width.MODULE
        )
        scope.prepares_data = prepares_data
        self.scopes.begin(scope, moto_is_active=False)
        self.settle()
        if write is not None:
            self.write(write, **client or {})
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
            accounts = {each.kind.account for each in self.cluster.scopes.parts if each.owner.role in OTHERS}
            assert self.of_plain_tests | self.outlasting <= found or None in accounts
        if case.sharing and not has_block:
            assert self.shared[case.sharing] <= found
        if has_block or is_on_moto:
            self.ended |= writes
        else:
            (self.shared[case.sharing] if case.sharing else self.of_plain_tests).update(writes)


@pytest.mark.slow
@given(st.lists(CASES, min_size=1, max_size=25), st.booleans())
def test_no_test_loses_the_data_of_a_live_scope_or_sees_that_of_an_ended_one(cases, writes_at_import):
    suite = Suite(cases)
    try:
        suite.run(writes_at_import)
    except WrongOptions:
        # The only conflict: the test requests fixtures that earlier tests have set up in different accounts.
        requested = [suite.live[name][0] for name in suite.case.closure if name in suite.live]
        parts = [each for each in suite.cluster.scopes.parts if each.owner in requested]
        assert len({each.kind.account for each in parts}) == 2


@pytest.mark.slow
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


def test_the_faults_of_a_fixture_last_until_its_first_test_ends():
    cluster = Cluster(is_switched=False)
    cluster.test("slow", "browser")
    cluster.fixture(Role.FIXTURE, "slow")
    cluster.faults.add("latency")
    cluster.fixture(Role.FIXTURE, "browser")
    block = cluster.block()
    assert cluster.faults == {"latency"}
    cluster.scopes.end(block)
    cluster.block()
    assert cluster.faults == set()


@pytest.mark.parametrize("role", [Role.FIXTURE, Role.FOREIGN])
def test_a_fixture_does_not_pass_the_faults_of_sharing_tests_on_to_a_block(role):
    cluster = Cluster(is_switched=False)
    cluster.test("dynamodb_session")
    cluster.fixture(Role.SHARING, "dynamodb_session")
    cluster.scopes.end(cluster.block())
    cluster.test("dynamodb_session", has_block=False)
    cluster.write("shared")
    cluster.faults.add("throttle")
    cluster.test("browser")
    cluster.fixture(role, "browser")
    cluster.block()
    assert cluster.faults == set()


@pytest.mark.parametrize(("has_block", "left"), [(False, {"trigger"}), (True, set())])
def test_sharing_tests_keep_their_triggers_after_a_fixture_that_was_skipped(has_block, left):
    cluster = Cluster(is_switched=False)
    cluster.test("dynamodb_session", "browser", has_block=False)
    cluster.fixture(Role.SHARING, "dynamodb_session")
    cluster.faults.add("trigger")
    cluster.scopes.end(cluster.fixture(Role.FIXTURE, "browser"))
    cluster.test("dynamodb_session", has_block=has_block)
    if has_block:
        cluster.block()
    cluster.write("shared")
    assert cluster.faults == left


@pytest.mark.parametrize(("name", "left"), [("session prices", {"price"}), ("module prices", set())])
def test_a_fixture_inside_a_mock_owns_its_data_only_if_it_outlives_the_mock(name, left):
    cluster = Cluster(is_switched=False)
    cluster.test("mocked", name, has_block=False)
    mocked = Scope(Role.FIXTURE, "mocked", width=Width.MODULE)
    cluster.scopes.begin(mocked, moto_is_active=False)
    mock = cluster.block(Role.MOCK, mode="realistic")
    cluster.scopes.end_setup(mocked)
    cluster.fixture(Role.FIXTURE, name, "price")
    assert cluster.write("of the mock") == {"price"}
    cluster.scopes.end(mock)
    cluster.test(name)
    cluster.block(mode="realistic")
    assert cluster.data == left


def test_a_mock_that_continues_in_a_fixture_owns_its_writes():
    cluster = Cluster(is_switched=False)
    cluster.scopes.end(cluster.block(Role.MOCK))
    cluster.scopes.begin(Scope(Role.FIXTURE, "mocked"), moto_is_active=False)
    mock = cluster.block(Role.MOCK, continues=True)
    cluster.write("of the mock")
    cluster.scopes.end(mock)
    assert cluster.write("of the fixture") == set()


def test_a_block_finds_the_data_of_a_fixture_that_it_asks_for_as_it_runs():
    cluster = Cluster()
    cluster.test("tables", has_block=False)
    cluster.fixture(Role.FOREIGN, "tables", "table")
    cluster.test()
    cluster.block(account=MOTO.account, regions=True)
    assert cluster.write("early") == set()
    cluster.scopes.add_fixtures(["tables"])
    assert cluster.write("late") == {"table", "early"}


@pytest.mark.parametrize("role", [Role.SHARING, Role.FIXTURE])
def test_a_block_with_prepared_data_does_not_join_what_other_tests_wrote_for_moto(role):
    cluster = Cluster()
    cluster.test("prices")
    cluster.fixture(role, "prices", "price")
    cluster.test(has_block=False)
    cluster.write("on moto", for_moto=True)
    cluster.test("prices")
    cluster.block(moto_is_active=True)
    assert cluster.data == {"price"}


def test_a_sharing_test_without_an_endpoint_does_not_write_to_what_moto_has_left():
    cluster = Cluster()
    cluster.test(has_block=False)
    cluster.write("left by a decorated class", for_moto=True)
    cluster.test("dynamodb_module", has_block=False)
    cluster.fixture(Role.SHARING, "dynamodb_module")
    cluster.write("shared", for_moto=None)
    cluster.scopes.moto_resets()
    assert cluster.write("later") == {"shared"}


@pytest.mark.parametrize(
    ("role", "earlier", "more"),
    [
        (Role.SHARING, [], {"client": {"for_moto": True}}),
        (Role.FIXTURE, [], {"client": {"for_moto": True}, "prepares_data": True}),
        (Role.FIXTURE, ["tables"], {"client": {"for_moto": True}}),
        (Role.FIXTURE, [], {"client": {"for_moto": True, "on_server": True}}),
    ],
    ids=["decorated class", "setUpClass", "after another fixture", "moto's server"],
)
def test_each_block_gets_a_copy_of_what_its_fixture_has_prepared_through_moto(role, earlier, more):
    cluster = Cluster()
    cluster.test(has_block=False)
    cluster.write("left by a decorated class", for_moto=True)
    cluster.test(*earlier, "prices")
    for name in earlier:
        cluster.fixture(Role.FIXTURE, name, name)
    cluster.fixture(role, "prices", "price", **more)
    for _ in range(2):
        block = cluster.block()
        assert cluster.write("of the test") == {*earlier, "price"}
        cluster.scopes.end(block)


def test_a_block_joins_motos_server_while_that_has_the_data_of_its_fixture():
    cluster = Cluster()
    cluster.test("tables", has_block=False)
    cluster.fixture(Role.FOREIGN, "tables", "table", client={"for_moto": True, "on_server": True})
    block = cluster.block()
    assert cluster.data == {"table"}
    cluster.scopes.end(block)
    cluster.scopes.moto_resets()
    cluster.write("of another test", for_moto=True)
    cluster.block()
    assert cluster.data == set()


@pytest.mark.parametrize("successor", ["block", "sharing test", "moto"])
def test_a_mock_without_a_stop_keeps_its_data_until_other_data_is_needed(successor):
    cluster = Cluster()
    cluster.test("dynamodb_session", has_block=False)
    cluster.fixture(Role.SHARING, "dynamodb_session")
    mock = cluster.block(Role.MOCK)
    cluster.write("of the mock")
    cluster.scopes.abandon(mock)
    cluster.scopes.end(mock)
    cluster.test("browser", has_block=False)
    cluster.fixture(Role.FOREIGN, "browser")
    assert cluster.write("later") == {"of the mock"}
    if successor == "block":
        cluster.block()
    elif successor == "moto":
        cluster.scopes.moto_resets()
    else:
        cluster.test("dynamodb_session", has_block=False)
    assert cluster.write("last") == set()


def test_the_tests_of_a_module_share_only_their_own_writes_and_end_them():
    cluster = Cluster()
    cluster.test("dynamodb_session", has_block=False)
    cluster.fixture(Role.SHARING, "dynamodb_session", "prepared")
    cluster.scopes.end(cluster.block())
    cluster.write("of the session")
    cluster.test("dynamodb_session", "dynamodb_module", has_block=False)
    module = cluster.fixture(Role.SHARING, "dynamodb_module")
    assert cluster.write("of the module") == {"prepared"}
    cluster.test("dynamodb_session", has_block=False)
    cluster.write("meanwhile")
    cluster.test("dynamodb_session", "dynamodb_module", has_block=False)
    assert cluster.write("of the module") == {"prepared", "of the module", "meanwhile"}
    cluster.scopes.end(module)
    cluster.test("dynamodb_session", has_block=False)
    assert cluster.write("later") == {"prepared", "of the session", "meanwhile"}


@pytest.mark.parametrize(("has_block", "found"), [(True, {"price", "last"}), (False, {"price"})])
def test_a_teardown_finds_the_data_of_the_last_test_only_if_that_has_the_fixtures_data(has_block, found):
    cluster = Cluster()
    cluster.test("prices")
    prices = cluster.fixture(Role.FIXTURE, "prices", "price")
    cluster.test(has_block=has_block)
    blocks = [cluster.block()] if has_block else []
    assert cluster.write("last") == ({"price"} if has_block else set())
    for block in blocks:
        cluster.scopes.end(block)
    cluster.scopes.begin_teardown(prices)
    assert cluster.write("cleanup") == found


def test_a_restarted_block_leaves_no_part_behind():
    cluster = Cluster(is_switched=False)
    mock = cluster.block(Role.MOCK)
    cluster.write("before")
    cluster.scopes.restart_block(Options("the mock"))
    assert cluster.write("after") == set()
    cluster.scopes.end(mock)
    assert cluster.scopes.parts == []


def test_a_subprocess_under_motos_mock_gets_the_side_that_has_data():
    cluster = Cluster()
    cluster.test(has_block=False)
    cluster.write("on moto", for_moto=True)
    assert cluster.scopes.moto_resets()  # so the cluster changes before a subprocess can start
    cluster.settle()
    assert not cluster.scopes.moto_resets()
    cluster.write("local")
    cluster.scopes.begin_test(RunningTest(frozenset(), False), moto_is_active=True)
    cluster.settle()
    assert cluster.data == {"local"}


def test_a_fixture_of_another_account_is_no_conflict_for_a_test_without_it():
    cluster = Cluster()
    cluster.test("prices")
    cluster.fixture(Role.FIXTURE, "prices", "price")
    cluster.test("tables", has_block=False)
    cluster.fixture(Role.FOREIGN, "tables", "table")
    cluster.test("tables")
    cluster.block()
    assert (cluster.data, cluster.scopes.kind) == ({"table"}, MOTO)
