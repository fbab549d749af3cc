"""Every control route against every kind of caller. A route without an entry in `ROUTES` fails these tests."""

import json
import re
from contextlib import asynccontextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

import pytest

from dynamodb.support.backing_up import ARN, Db, database
from gateway.http.raw_client import parse
from gateway.http.test_control import raw
from permissions.requests import allow, deny, policy
from project.public_surface import control_routes
from trinamo.cli.serve.auth_file import read_credentials
from trinamo.gateway.connections import ServerStatistics
from trinamo.gateway.control_router import ControlPolicy
from trinamo.gateway.control_routes import Scope
from trinamo.gateway.http import Admission
from trinamo.gateway.http.request_log import RequestLog, Subject
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.signing import Credentials, sign, stamp
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import NeedsNodes
from trinamo.server.launch.clusters import open_cluster
from trinamo.server.launch.serve import with_signatures
from trinamo.server.remote import Remote
from trinamo.server.service.control_api import make_router, routes_of
from trinamo.triggers import mapping_of

PUBLIC, OWN, WHOLE = Scope.PUBLIC, Scope.OWN_ACCOUNT, Scope.WHOLE_CLUSTER
OWNER, OTHER = "0" * 12, "7" * 12
EVERYTHING = policy(allow())
KEY = {"pk": {"S": "classified"}}
SECRETS = re.compile(f'ledgers|classified|auditor|{OWNER}:|"{OWNER}"')
"""Every name and value of the owner's data has one of these."""


class Entry(NamedTuple):
    """A request that is aimed at the owner's data. If it `shows` any of that to the owner, the other account must see none."""

    scope: Scope
    path: str
    body: dict = {}  # noqa: RUF012
    shows: bool = False
    status: int = 200


ROUTES = {
    "GET health": Entry(PUBLIC, "health"),
    "GET version": Entry(PUBLIC, "version"),
    "GET cluster": Entry(OWN, "cluster", shows=True),
    "GET server": Entry(OWN, "server"),
    "GET metrics": Entry(OWN, "metrics", shows=True),
    "GET differences": Entry(WHOLE, "differences", status=404),
    "GET faults": Entry(OWN, "faults", shows=True),
    "GET home": Entry(PUBLIC, "home"),
    "GET clock": Entry(OWN, "clock"),
    "GET triggers": Entry(OWN, "triggers", shows=True),
    "GET transactions": Entry(OWN, "transactions"),
    "GET backups": Entry(OWN, f"backups?account={OWNER}", shows=True),
    "GET past": Entry(OWN, f"past?table={quote(ARN, safe='')}ledgers", shows=True),
    "GET changes": Entry(OWN, f"changes?table={quote(ARN, safe='')}ledgers"),
    "GET regions": Entry(OWN, f"regions?account={OWNER}", shows=True),
    "GET requests": Entry(OWN, "requests", shows=True),
    "GET requests/{id}": Entry(OWN, "requests/1", shows=True),
    "GET usage": Entry(OWN, f"usage?account={OWNER}", shows=True),
    "GET advice": Entry(OWN, f"advice?account={OWNER}", shows=True),
    "GET policy": Entry(OWN, f"policy?account={OWNER}", shows=True),
    "GET permissions": Entry(OWN, f"permissions?account={OWNER}", shows=True),
    "POST split": Entry(OWN, "split", {"table": "ledgers", "key": KEY}),
    "POST triggers/bisect": Entry(OWN, "triggers/bisect", {"trigger": "none"}, status=400),
    "POST triggers/skip": Entry(OWN, "triggers/skip", {"trigger": "none", "record": "1"}, status=400),
    "GET triggers/discarded": Entry(OWN, "triggers/discarded?trigger=t"),
    "POST triggers/replay": Entry(OWN, "triggers/replay", {"trigger": "t"}),
    "POST triggers/forget": Entry(WHOLE, "triggers/forget", {"trigger": "none"}, status=400),
    "POST snapshot": Entry(OWN, "snapshot", {"account": OWNER}),
    "GET snapshot": Entry(OWN, "snapshot", shows=True),
    "POST restore": Entry(OWN, "restore", {"id": "SNAPSHOT"}),
    "DELETE snapshot/{id}": Entry(OWN, "snapshot/SNAPSHOT"),
    "POST runs": Entry(OWN, "runs", {"key": OWNER}),
    "POST runs/{id}/accounts": Entry(OWN, "runs/r1/accounts", {"key": OWNER}, status=400),
    "POST runs/{id}/checkpoints": Entry(OWN, "runs/r1/checkpoints", {"after": 0}, status=400),
    "POST runs/{id}/return": Entry(OWN, "runs/r1/return", {"checkpoint": 0}, status=400),
    "POST runs/{id}/watch": Entry(OWN, "runs/r1/watch", {"key": OWNER}, status=400),
    "POST runs/{id}/changes": Entry(OWN, "runs/r1/changes", status=400),
    "POST runs/{id}/hold": Entry(OWN, "runs/r1/hold", status=400),
    "DELETE runs/{id}": Entry(OWN, "runs/r1", status=400),
    "POST usage": Entry(OWN, "usage", {"end": "month"}),
    "DELETE usage": Entry(OWN, "usage"),
    "POST credentials": Entry(OWN, "credentials", {"policy": EVERYTHING, "account": OWNER}),
    "POST acting": Entry(OWN, "acting", {"policy": policy(deny())}),
    "DELETE acting": Entry(OWN, "acting"),
    "DELETE policy": Entry(OWN, "policy"),
    "POST advice": Entry(WHOLE, "advice"),
    "DELETE advice": Entry(WHOLE, "advice"),
    "DELETE clock": Entry(WHOLE, "clock"),
    "POST clock": Entry(WHOLE, "clock", {"advance": "1h"}),
    "DELETE faults/{id}": Entry(OWN, "faults/f1"),
    "POST faults": Entry(OWN, "faults", {"verb": "throttle", "table": "ledgers"}),
    "DELETE faults": Entry(OWN, "faults"),
    "POST nodes": Entry(WHOLE, "nodes"),
    "DELETE nodes/{id}": Entry(WHOLE, "nodes/n9", status=400),
    "GET initial-tables": Entry(WHOLE, "initial-tables"),
    "POST sandboxes": Entry(WHOLE, "sandboxes"),
    "GET sandboxes": Entry(WHOLE, "sandboxes"),
    "GET sandboxes/{id}": Entry(WHOLE, "sandboxes/1", status=404),
    "GET sandboxes/{id}/tables": Entry(WHOLE, "sandboxes/1/tables", status=404),
    "POST sandboxes/{id}/checkpoint": Entry(WHOLE, "sandboxes/1/checkpoint", status=404),
    "POST sandboxes/{id}/reset": Entry(WHOLE, "sandboxes/1/reset", status=404),
    "POST sandboxes/{id}/triggers": Entry(WHOLE, "sandboxes/1/triggers", status=404),
    "DELETE sandboxes/{id}/triggers/{name}": Entry(WHOLE, "sandboxes/1/triggers/a", status=404),
    "POST sandboxes/{id}/triggers/{name}/next": Entry(WHOLE, "sandboxes/1/triggers/a/next", status=404),
    "POST sandboxes/{id}/catch-up": Entry(WHOLE, "sandboxes/1/catch-up", status=404),
    "POST sandboxes/{id}/expire": Entry(WHOLE, "sandboxes/1/expire", status=404),
    "DELETE sandboxes/{id}": Entry(WHOLE, "sandboxes/1", status=404),
    "POST chaos/effects": Entry(WHOLE, "chaos/effects", status=400),
    "POST chaos/mocks": Entry(WHOLE, "chaos/mocks", status=400),
    "POST chaos/subjects": Entry(WHOLE, "chaos/subjects", status=400),
    "POST chaos/subjects/{id}/next": Entry(WHOLE, "chaos/subjects/1/next", status=400),
    "POST chaos/subjects/{id}/requests": Entry(WHOLE, "chaos/subjects/1/requests", status=400),
    "POST chaos/subjects/{id}/results": Entry(WHOLE, "chaos/subjects/1/results", status=400),
    "POST reset": Entry(OWN, "reset"),
}
"""In an order in which each request finds what it needs."""

PROFILE = "[{0}]\naws_access_key_id = {0}\naws_secret_access_key = secret\n".format
ONE_ACCOUNT = f"{PROFILE('owner')}{PROFILE('clerk')}principal = user/clerk\n{PROFILE('limited')}policy = {json.dumps(EVERYTHING)}\n"
TWO_ACCOUNTS = ONE_ACCOUNT + PROFILE(OTHER)


class Server:
    """The control API of a cluster, with real signatures."""

    def __init__(self, db, keys, token):
        self.db, cluster = db, db.cluster
        self.log, guard = RequestLog(cluster.clock), ControlPolicy(token=token)
        if keys is not None:
            credentials = cluster.permissions.with_keys(keys)
            admission = Admission(
                cluster.clock, credentials=credentials, entrance=cluster.permissions.entrance
            )
            self.admission = admission
            guard = with_signatures(guard, cluster.config, admission, cluster.permissions.entrance.keyring)
        self.router = make_router(cluster, guard, lambda: ServerStatistics(0, 0, 0, 0, 0, 0), self.log)

    def request(self, method, path, body, key=None, secret="secret", **headers):
        encoded = b"" if method == "GET" else json.dumps(body).encode()
        headers = {"host": "localhost", "content-type": "application/json"} | headers
        if key is not None:
            now = stamp(self.db.cluster.clock.wall())
            headers = sign(
                headers, encoded, Credentials(key, secret), "us-east-1", now, method=method, path=path
            )
        return parse(raw(method, path, *map(": ".join, headers.items()), body=encoded))

    async def ask(self, method, path, body=None, **caller):
        response = await self.router.answer(self.request(method, f"/_trinamo/{path}", body or {}, **caller))
        return response.status, response.body.decode()

    async def ask_all(self, **caller):
        def with_id(value):
            return json.loads(json.dumps(value).replace("SNAPSHOT", self.snapshot))

        return {
            name: await self.ask(name.split()[0], with_id(entry.path), with_id(entry.body), **caller)
            for name, entry in ROUTES.items()
        }

    async def fill(self):
        """Give the owner something of every kind."""
        db, perform = self.db, self.router.perform

        async def handler(event):
            pass

        for name in ("advice", {}), ("usage", {"begin": "month"}), ("usage", {"begin": f"{OWNER}/month"}):
            await perform("POST", *name)
        await db.create(
            "ledgers", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}
        )
        if not db.cluster.config.shared:
            await db.UpdateTable(
                TableName="ledgers", ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}]
            )
        recovery = {"PointInTimeRecoveryEnabled": True}
        await db.UpdateContinuousBackups(TableName="ledgers", PointInTimeRecoverySpecification=recovery)
        await db.back_up("ledgers")
        await perform("POST", "snapshot", {"account": OWNER, "name": "ledgers"})
        self.snapshot = (await perform("POST", "snapshot", {"account": OWNER}))["id"]
        await db.GetItem(TableName="ledgers", Key=KEY)
        await db.PutItem(TableName="ledgers", Item=KEY | {"n": {"N": "1"}})
        found = (await db.GetItem(TableName="ledgers", Key=KEY))["Item"]
        await db.PutItem(
            TableName="ledgers", Item=found | {"n": {"N": "2"}}
        )  # the adviser finds a lost update
        await db.advance(1)
        db.cluster.triggers.add("ledgers", handler, mapping_of(), name="t")
        await perform("POST", "faults", {"verb": "throttle", "table": f"{ARN}ledgers", "operation": "Query"})
        await perform("POST", "credentials", {"policy": EVERYTHING, "principal": "auditor"})
        self.log.show()
        self.log.add(0.0, Subject(OWNER, "GetItem", "ledgers"), json.dumps(KEY).encode(), b"{}")
        target = {"x-amz-target": "DynamoDB_20120810.Scan"}
        admission = getattr(self, "admission", None) or Admission(
            db.cluster.clock, entrance=db.cluster.permissions.entrance
        )
        admission.admit(
            self.request("POST", "/", {"TableName": "ledgers"}, "owner", **target), b"application/json"
        )


@pytest.fixture
def serving(tmp_path):
    @asynccontextmanager
    async def serving(profiles, token=None, shared=False):
        (tmp_path / "keys").write_text(profiles or "")
        keys = read_credentials(tmp_path / "keys") if profiles else None
        async with database(auth=keys, shared=shared) as db:
            server = Server(db, keys, token)
            await server.fill()
            yield server

    return serving


def test_every_route_has_an_entry_with_its_scope():
    declared = {f"{route.method} {route.path}": route.scope for route in control_routes()}
    assert declared == {name: entry.scope for name, entry in ROUTES.items()}


def test_the_manual_lists_every_route_with_its_scope():
    docs = Path(__file__).parents[2] / "docs"
    page = "".join((docs / name).read_text() for name in ("reference/control-api.md", "design/adapters.md"))
    listed = {
        name: scope
        for names, scope in re.findall(r"^\| (`[A-Z].*?`) \| ([a-z ]+) \|", page, re.MULTILINE)
        for name in re.findall("`(.+?)`", names)
    }
    assert listed == {f"{route.method} {route.path}": route.scope.value for route in control_routes()}


BEARER = {"authorization": "Bearer token"}
CALLERS = {
    # the keys, the token and --shared; the caller; the status of a view, of a change, and of one of the whole cluster
    "anybody without --auth": ((None,), {}, None, None, None),
    "a web page": ((None,), {"host": "rebound.example.com"}, 403, 403, 403),
    "no signature": ((ONE_ACCOUNT,), {}, 401, 401, 401),
    "a wrong signature": ((ONE_ACCOUNT,), {"key": "owner", "secret": "guess"}, 401, 401, 401),
    "a key with a policy": ((ONE_ACCOUNT,), {"key": "limited"}, 403, 403, 403),
    "the only account": ((ONE_ACCOUNT,), {"key": "owner"}, None, None, None),
    "a user of the only account": ((ONE_ACCOUNT,), {"key": "clerk"}, None, None, None),
    "one of two accounts": ((TWO_ACCOUNTS,), {"key": "owner"}, None, None, 403),
    "one of two accounts with --shared": ((TWO_ACCOUNTS, None, True), {"key": "owner"}, None, None, None),
    "a signature instead of the token": ((ONE_ACCOUNT, "token"), {"key": "owner"}, None, 401, None),
    "a wrong token": ((TWO_ACCOUNTS, "token"), {"authorization": "Bearer guess"}, 401, 401, 401),
    "the token": ((TWO_ACCOUNTS, "token"), BEARER, None, None, None),
}


@pytest.mark.slow
@pytest.mark.parametrize("kind", CALLERS)
async def test_each_kind_of_caller_gets_what_the_scope_allows(autojump_clock, serving, kind):
    settings, caller, view, change, whole = CALLERS[kind]
    async with serving(*settings) as server:
        responses = await server.ask_all(**caller)
    for name, (status, text) in responses.items():
        entry = ROUTES[name]
        rejection = (view if name.startswith("GET") else change) or (whole if entry.scope is WHOLE else None)
        assert status == (rejection if rejection and entry.scope is not PUBLIC else entry.status), (
            name,
            text,
        )
        if status != 200:
            assert not SECRETS.search(text), name
        elif entry.shows and not (name == "GET regions" and "--shared" in kind):
            assert SECRETS.search(text), name


@pytest.mark.slow
async def test_an_account_neither_sees_nor_changes_what_another_has(autojump_clock, serving):
    async def state():
        views = ("faults", "clock", "backups", "advice", "policy", "permissions", "triggers", "usage")
        shown = {name: await server.router.perform("GET", name, {}) for name in views}
        status = await server.router.perform("GET", "cluster", {})
        return (
            shown | {"usage": shown["usage"]["totals"], "triggers": len(shown["triggers"]["triggers"])},
            [each["id"] for each in (*status["nodes"], *status["tables"], *status["partitions"])],
            [cluster.meter.is_recording(name) for name in ("month", f"{OWNER}/month")],
            await cluster.snapshots.is_of(server.snapshot, OWNER),
        )

    async with serving(TWO_ACCOUNTS) as server:
        cluster = server.db.cluster
        before = await state()
        responses = await server.ask_all(key=OTHER)
        for path, body in (
            ("reset", {"account": OWNER}),
            ("reset", {"snapshot": server.snapshot}),
            ("reset", {"region": "us-east-1"}),
        ):
            await server.ask("POST", path, body, key=OTHER)
        assert await state() == before
        assert (await server.db.GetItem(TableName="ledgers", Key=KEY))["Item"]["n"] == {"N": "2"}
    assert [
        name for name, (_, text) in responses.items() if name.startswith("GET") and SECRETS.search(text)
    ] == []


@pytest.mark.slow
async def test_an_account_resets_snapshots_and_splits_its_own_tables(autojump_clock, serving):
    async with serving(TWO_ACCOUNTS) as server:
        own = Db(server.db.cluster, OTHER)

        async def change(path, **body):
            status, text = await server.ask("POST", path, body, key=OTHER)
            assert status == 200, text
            return json.loads(text)

        async def tables():
            return [(await db.ListTables())["TableNames"] for db in (own, server.db)]

        await own.create("ledgers")
        split = await change("split", table="ledgers", key=KEY)
        shown = json.loads((await server.ask("GET", "cluster", key=OTHER))[1])
        assert {each["id"] for each in shown["partitions"][1:]} == {
            each["id"] for each in split["partitions"]
        }
        snapshot = (await change("snapshot"))["id"]
        for path, body in ("restore", {"id": snapshot}), ("reset", {"snapshot": snapshot}):
            await own.create("later")
            await server.db.create(path)
            await change(path, **body)
        assert await tables() == [["ledgers"], ["ledgers", "reset", "restore"]]
        await change("reset")
        assert await tables() == [[], ["ledgers", "reset", "restore"]]
        assert (await server.ask("POST", "restore", {"id": snapshot}, key=OTHER))[0] == 400


@pytest.mark.slow
async def test_the_faults_of_an_account_affect_only_that_account(autojump_clock, serving):
    async with serving(TWO_ACCOUNTS) as server:
        own = Db(server.db.cluster, OTHER)
        await own.create("ledgers")

        async def ask(method, path, **body):
            status, text = await server.ask(method, path, body, key=OTHER)
            return json.loads(text) if status == 200 else text

        async def failures(operation, **parameters):
            found = []
            for db in own, server.db:
                try:
                    await getattr(db, operation)(**parameters)
                except ApiError:
                    found.append(db)
            return found

        assert await ask("GET", "faults") == {"faults": []}  # the owner's is for a table of the same name
        for selection in {}, {"table": "ledgers"}, {"operation": "GetItem"}:
            id_ = (await ask("POST", "faults", verb="fail_before", **selection))["id"]
            assert await failures("GetItem", TableName="ledgers", Key=KEY) == [own]
            assert await ask("DELETE", f"faults/{id_}") == {"removed": [id_]}
        id_ = (await ask("POST", "faults", verb="fail_before", operation="ListTables"))["id"]
        assert await failures("ListTables") == [own]
        assert await ask("DELETE", "faults") == {"removed": [id_]}
        assert "another account" in await ask("POST", "faults", verb="throttle", table=f"{ARN}ledgers")
        for body in {"verb": "crash", "node": "n1"}, {"verb": "region_outage", "region": "us-east-1"}:
            assert "--control-token" in await ask("POST", "faults", **body)
        assert [each.id for each in server.db.cluster.faults.active] == ["f1"]


@pytest.mark.slow
async def test_a_reset_to_a_snapshot_ends_the_faults_and_seen_actions_of_an_account(autojump_clock, serving):
    async with serving(TWO_ACCOUNTS) as server:
        server.admission.admit(
            server.request("POST", "/", {}, OTHER, **{"x-amz-target": "DynamoDB_20120810.ListTables"}),
            b"application/json",
        )
        ask = partial(server.ask, key=OTHER)
        assert (await ask("POST", "faults", {"verb": "throttle"}))[0] == 200
        assert "ListTables" in (await ask("GET", "policy"))[1]
        await ask("POST", "reset", {"snapshot": json.loads((await ask("POST", "snapshot"))[1])["id"]})
        assert "ListTables" not in (await ask("GET", "policy"))[1]
        assert [each.id for each in server.db.cluster.faults.active] == ["f1"]


@pytest.mark.slow
@pytest.mark.parametrize("route", ["past", "changes"])
async def test_the_past_is_denied_to_whoever_cannot_read_the_present(autojump_clock, serving, route):
    async def statuses(key):
        queries = "", f"&key={quote(json.dumps(KEY), safe='')}"
        responses = [await server.ask("GET", f"{route}?table=ledgers{each}", key=key) for each in queries]
        assert all(status == 200 or "is not authorized" in text for status, text in responses), responses
        return [status for status, _ in responses]

    async with serving(ONE_ACCOUNT) as server:
        clerk = {"AWS": f"arn:aws:iam::{OWNER}:user/clerk"}
        for actions, principal, expected in (
            ("PutItem", clerk, [[200, 200], [200, 200]]),
            ("Scan", clerk, [[400, 200], [200, 200]]),
            ("Scan GetItem", "*", [[400, 400], [400, 400]]),
        ):
            document = policy(deny(actions, f"{ARN}ledgers", Principal=principal))
            await server.db.PutResourcePolicy(ResourceArn=f"{ARN}ledgers", Policy=json.dumps(document))
            assert [await statuses("clerk"), await statuses("owner")] == expected


async def test_with_an_upstream_the_routes_that_need_nodes_say_so():
    routes = routes_of(open_cluster(Config(upstream=Remote(target="http://127.0.0.1:1"), shared=True)))
    needing = [route for route in routes if route.needs_nodes]
    assert {route.path.partition("/")[0] for route in needing} == {
        *("backups", "changes", "clock", "nodes", "past", "regions", "snapshot", "split", "transactions")
    }
    for route in needing:
        with pytest.raises(NeedsNodes, match=f"^{route.needs_nodes} needs Trinamo's own nodes"):
            await routes.perform(route.method, route.path)
