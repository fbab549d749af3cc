"""Who acts under which policy: issued keys, the principal that stands in for keys without one, and the least policy.

1. The layer is in place only while somebody has a policy, or with `--auth`, where policies of resources hold for all.
2. Every process has all keys. A process that starts again asks the others; until then it refuses them.
3. With `--auth` the control API gives each request its `signer`, who acts only within that account.
4. Each process records its own requests. The others adopt that record before its node is removed.
"""

import base64
from collections import ChainMap, Counter, deque
from collections.abc import Awaitable, Mapping
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Protocol, cast

from trinamo.base import NodeId, OperatingError, Tree
from trinamo.base.log import Logger
from trinamo.gateway.caller import DEFAULT_ACCOUNT
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest
from trinamo.gateway.http.keyring import ISSUED_PREFIX, PrincipalSecret, unknown_key
from trinamo.gateway.http.protocol import ApiRequest, Entrance, Handle, JudgedRequest
from trinamo.gateway.http.sigv4 import Credentials, Secret
from trinamo.model.requests.errors import ApiError, service_unavailable, worded
from trinamo.node.node import Node, NodeConfig
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import LiveCluster, elsewhere
from trinamo.server.control.wall_clock import WallClock
from trinamo.server.layers.chain import Layers, Place
from trinamo.world import Random, system_random

if TYPE_CHECKING:
    from trinamo.permissions.needs import Need
    from trinamo.permissions.principals import Principal
    from trinamo.permissions.request_values import Resource

ISSUED_MAX: Final = 1_000  # beyond, the oldest key of the account with the most is forgotten
REFUSALS_MAX: Final = 100
_ADOPTION_MAX_S: Final = 3.0  # a dead process must not hold up its own removal
_EVERY_ACCOUNT: Final = ""
_CHANGE: Final = "change permissions"
_SHOW: Final = "show permissions"

_log = Logger("trinamo.node")


def _warn_of_gap(reason: str) -> None:
    fix = "run `trinamo policy --clear`, and then your program again"
    _log.warning("the least policy may be incomplete", reason=reason, fix=fix)


class GuardedCluster(LiveCluster, Protocol):
    """The part of `Cluster` that permissions use."""

    config: Config
    layers: Layers
    node_config: NodeConfig
    wall_clock: WallClock

    @property
    def random(self) -> Random: ...


class Permissions:
    """The permissions of a process. `entrance` is for its ports."""

    def __init__(self, cluster: GuardedCluster, *, authenticates: bool) -> None:
        self._namespace = cluster.node_config.namespace
        self._judges_all = authenticates and cluster.config.upstream is None  # an upstream enforces its own
        self.entrance = Entrance(self._namespace, wording=cluster.config.wording)
        self._cluster = cluster
        self._random = system_random() if authenticates else cluster.random  # a seed must not tell secrets
        self._secrets = self.entrance.keyring.secrets
        self._issued: dict[str, Tree] = {}
        self._acting: dict[str, tuple[Tree, Principal]] = {}
        self._refusals: deque[Tree] = deque(maxlen=REFUSALS_MAX)
        self._has_gap = False  # whether a process has ended with requests that no other one knows
        self._adopted: set[tuple[str, str, str]] = set()
        if cluster.processes is not None:
            cluster.processes.functions |= {_CHANGE: self._apply, _SHOW: self._show_here}
        self._place_layer()

    def __repr__(self) -> str:
        return f"<Permissions {len(self._secrets)} keys, acting for {len(self._acting)}>"

    def with_keys(self, credentials: Credentials) -> Credentials:
        """Take the keys of `--auth`. Returns these and all that will be issued."""
        self.entrance.keyring.add(credentials)
        self._place_layer()
        return ChainMap(
            dict(credentials),
            cast(dict[str, Secret], self._secrets),
            cast(dict[str, Secret], self.entrance.keyring.sandbox_keys),
        )

    # -- the control API ----------------------------------------------------------------------------------------

    async def issue(self, request: ControlRequest) -> Tree:
        """`{"policy": {...}}`, and perhaps `context`, `boundary`, `principal` and `account`."""
        described = self._described("credentials", request)
        key = ISSUED_PREFIX + base64.b32encode(self._random.randbytes(10)).decode()[:10]
        secret = base64.b64encode(self._random.randbytes(30)).decode()
        await self._change(issued={key: {"secret": secret, "described": described}})
        return {"AccessKeyId": key, "SecretAccessKey": secret}

    async def act_as(self, request: ControlRequest) -> Tree:
        """The same body. From now on that principal stands in for all keys without one, or for those of one account."""
        described = self._described("acting", request)
        scope = self.acting_scope(request.account, described["account"]) or _EVERY_ACCOUNT
        if self.entrance.keyring.has_ended(scope):
            raise BadControlRequest(f"the sandbox {scope} has ended")
        before = self._acting[scope][0] if scope in self._acting else None
        if not await self._change(acting={scope: described}):
            await self._change(acting={scope: before})
            raise BadControlRequest(
                "a process is not responding, and would not authorize its requests: try again"
            )
        return {}

    def acting_scope(self, signer: str | None, named: object) -> str | None:
        """Return the only account that a request about acting affects: that of its signer, or of the sandbox that it names."""
        if signer is None and isinstance(named, str) and self._namespace.is_sandbox(named):
            return named
        return signer

    async def stop_acting(self, signer: str | None) -> Tree:
        await self._change(acting=dict.fromkeys([signer] if signer else [_EVERY_ACCOUNT, *self._acting]))
        return {}

    async def least_policy(self, request: ControlRequest) -> Tree:
        """Return the smallest policy that allows what clients have asked for, or those of an `account`."""
        from trinamo.permissions.least import least_policy

        shown = await self._show_everywhere()
        if not all(each["is_complete"] for each in shown):
            raise BadControlRequest(
                "there were too many actions and resources to record: clear them, and run fewer tests at once"
            )
        processes = self._cluster.processes
        lacks_process = processes is not None and len(shown) <= len(processes.others)
        if lacks_process or any(each.get("has_gap") for each in shown):
            _warn_of_gap("a process has ended, or is not responding")
        account = request.parameters.get("account")
        seen = [each for process in shown for each in process["seen"] if account in (None, each[0])]
        return least_policy((action, resource) for _, action, resource in seen)

    async def forget_seen(self, request: ControlRequest) -> Tree:
        await self._change(forget=request.account or _EVERY_ACCOUNT)
        return {}

    async def show(self, request: ControlRequest) -> Tree:
        """Return the keys with principals, without secrets; who stands in for the others; and the last refusals."""
        account = request.parameters.get("account")
        refusals = [each for process in await self._show_everywhere() for each in process["refusals"]]
        return {
            "keys": [
                {"id": key, "principal": secret.principal.arn, "issued": key in self._issued}
                for key, secret in self._secrets.items()
                if account in (None, secret.principal.account)
            ],
            "acting": [
                principal.arn
                for scope, (_, principal) in self._acting.items()
                if account is None or scope in (account, _EVERY_ACCOUNT)
            ],
            "refusals": sorted(
                (each for each in refusals if account in (None, each["account"])), key=lambda each: each["at"]
            )[-REFUSALS_MAX:],
        }

    async def reset(self, account: str | None = None, *, keep_keys: bool) -> None:
        """Forget what was seen and refused, and the issued keys. Acting goes on: a test may reset inside `acting_as`."""
        keys = [key for key, each in self._issued.items() if account in (None, each["described"]["account"])]
        await self._change(forget=account or _EVERY_ACCOUNT, issued={} if keep_keys else dict.fromkeys(keys))

    def _described(self, route: str, request: ControlRequest) -> Tree:
        """Return the checked description of a principal, with its account. Raises `BadControlRequest`."""
        from trinamo.permissions.condition_keys import Origin, origin_of

        described, signer = request.parameters, request.account
        if described.get("policy") is None:
            raise BadControlRequest(
                f'{route} takes {{"policy": {{"Version": "2012-10-17", "Statement": [...]}}}}'
            )
        principal = _principal(described, signer or self._namespace.account or DEFAULT_ACCOUNT)
        if signer not in (None, principal.account):
            raise BadControlRequest(
                f"an access key of account {signer} cannot act for account {principal.account}"
            )
        for key, values in (principal.context or {}).items():
            if signer is not None and values and origin_of(key) is Origin.DEPLOYMENT:
                raise BadControlRequest(
                    f"other accounts may trust {key}, so it can only be assigned with --control-token or in the "
                    "--auth file"
                )
        return described | {"account": principal.account}

    # -- all processes ------------------------------------------------------------------------------------------

    async def _change(self, **change: Any) -> bool:
        """Return whether all processes have made the change."""
        await self._apply(change)
        processes, answers = self._cluster.processes, await elsewhere(self._cluster, _CHANGE, **change)
        return processes is None or len(answers) == len(processes.others)

    async def _apply(self, change: Mapping[str, Any]) -> None:
        """In `issued` and `acting`, None removes an entry."""
        for key, issued in change.get("issued", {}).items():
            if issued is None:
                self._revoke(key)
            else:
                self._issued[key] = issued
                self._secrets[key] = PrincipalSecret(
                    issued["secret"], principal=_principal(issued["described"])
                )
        while len(self._issued) > ISSUED_MAX:
            accounts = {key: each["described"]["account"] for key, each in self._issued.items()}
            [(most, _)] = Counter(accounts.values()).most_common(1)
            self._revoke(next(key for key, account in accounts.items() if account == most))
        for scope, described in change.get("acting", {}).items():
            if described is None:
                self._acting.pop(scope, None)
            else:
                self._acting[scope] = described, _principal(described)
        if (record := change.get("adopt")) is not None:
            self._adopt(record)
        if (account := change.get("forget")) is not None:
            self._has_gap &= account != _EVERY_ACCOUNT
            self.entrance.seen.clear(account or None)
            kept = [each for each in self._refusals if account not in (_EVERY_ACCOUNT, each["account"])]
            self._refusals = deque(kept, REFUSALS_MAX)
        self._place_layer()

    def _adopt(self, record: Tree) -> None:
        self._adopted = set(map(tuple, record["seen"]))
        for action in self._adopted:
            self.entrance.seen.add_action(action)
        self.entrance.seen.is_complete &= record["is_complete"]
        self._has_gap |= record.get("has_gap", False)

    async def adopt_seen(self, leaving: str) -> None:
        """Give all processes the requests that the process of a node has recorded for the least policy."""
        processes, clock = self._cluster.processes, self._cluster.clock
        if processes is None or leaving not in (processes.node, *processes.others):
            return
        record: Tree = {"seen": [], "is_complete": True, "has_gap": True}
        if leaving == processes.node:
            record = await self._show_here({})
        else:
            with suppress(OperatingError), clock.cancel_scope(clock.monotonic() + _ADOPTION_MAX_S):
                record = await processes.call(NodeId(leaving), _SHOW)
        with clock.cancel_scope(clock.monotonic() + _ADOPTION_MAX_S):
            await self._change(adopt=record)

    def warn_of_unadopted(self) -> None:
        """Say so if this process, whose node was removed, has recorded more since the others adopted its record."""
        if not self.entrance.seen.actions <= self._adopted:
            _warn_of_gap("a node received new kinds of requests during its removal")

    def _revoke(self, key: str) -> None:
        if self._issued.pop(key, None) is not None:
            del self._secrets[key]

    async def _show_here(self, _: Tree) -> Tree:
        seen = self.entrance.seen
        return {
            "issued": self._issued,
            "acting": {scope: described for scope, (described, _) in self._acting.items()},
            "seen": list(seen.actions),
            "is_complete": seen.is_complete,
            "has_gap": self._has_gap,
            "refusals": list(self._refusals),
        }

    async def _show_everywhere(self) -> list[Tree]:
        return [await self._show_here({}), *await elsewhere(self._cluster, _SHOW)]

    async def catch_up(self) -> None:
        """Take the keys, and who acts, from the other processes."""
        for shown in await elsewhere(self._cluster, _SHOW):
            await self._apply(shown)

    # -- the layer ----------------------------------------------------------------------------------------------

    def _place_layer(self) -> None:
        # A request that was admitted with a key must meet the layer, even if the key has been forgotten since.
        is_needed = self._secrets or self._acting or self.entrance.admitted or self._judges_all
        self._cluster.layers.set(Place.PERMISSIONS, self.answer if is_needed else None)

    def answer(self, following: Handle, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """This is the `Layer`."""
        function_role = None
        if type(request) is JudgedRequest:
            self.entrance.admitted.discard(request)
            secret = self._secrets.get(request.key)
            if secret is None:
                return _refuse_key()
            if secret.principal.kind != "root":
                return self._judge(following, request, secret.principal)
            function_role = secret.principal.function_role  # a handler's copy of a plain key stays plain
        if self._acting and (acting := self._acting.get(_EVERY_ACCOUNT) or self._acting.get(request.account)):
            principal = acting[1]
            if (
                self._namespace.region is None
            ):  # it stands in for the key, and so must be in the account of its tables
                principal = principal.in_account(
                    self._namespace.of(request.account).account or request.account
                )
            return self._judge(following, request, principal)
        if not self._judges_all:
            if not self._secrets:
                self._place_layer()
        elif (node := self._node()) is None or node.database.tables.may_have_policies():
            return self._judge(following, request, None, function_role)
        return following(request)

    async def _judge(
        self,
        following: Handle,
        request: ApiRequest,
        principal: "Principal | None",
        function_role: str | None = None,
    ) -> bytes | ApiError:
        from trinamo.permissions.principals import root_of
        from trinamo.server.layers.authorization.authorization import Authorization

        namespace = self._namespace.of(request.account)
        cluster = self._cluster
        principal = principal or root_of(namespace.account or request.account, function_role)
        now = cluster.wall_clock.now()
        refused = partial(self._note_refusal, now, request, principal)
        judging = Authorization(request, principal, self._find, now, namespace, refused)
        try:
            answer = await judging.answer(following)
        except ApiError as error:
            answer = error
        if isinstance(answer, ApiError):
            return worded(answer, cluster.config.wording, request.operation)
        return answer

    def _note_refusal(self, now: float, request: ApiRequest, principal: "Principal", why: str) -> None:
        self._refusals.append(
            {
                "at": now,
                "account": request.account,
                "principal": principal.arn,
                "operation": request.operation,
                "why": why,
            }
        )

    def _node(self) -> Node | None:
        """Return the node whose catalog the request will meet. There is none if another process or engine will perform it."""
        nodes = self._cluster.nodes
        for node in nodes:
            if node.has_quorum_contact:
                return node
        is_alone = self._cluster.processes is None
        return next((node for node in nodes if is_alone and node.view.counters is not None), None)

    async def _find(self, need: "Need", keys: frozenset[str]) -> "Resource":
        from trinamo.server.layers.authorization.described_resources import (
            ask_for_resource,
            ask_for_target,
            resource_of,
        )

        if need.table is None:
            return await ask_for_target(self._cluster.layers.engine, need)
        if (node := self._node()) is None:
            return await ask_for_resource(self._cluster.layers.engine, need, keys)
        with suppress(OperatingError):
            spec = await node.database.tables.current_spec(need.table)
            return resource_of(spec, need, node.database.records.seen_by(*need.table[:2]))
        raise service_unavailable()


async def _refuse_key() -> ApiError:
    return unknown_key()


def _principal(described: Tree, account: str = DEFAULT_ACCOUNT) -> "Principal":
    from trinamo.permissions.errors import BadPolicy
    from trinamo.permissions.principals import read_principal

    try:
        return read_principal(described, account)
    except BadPolicy as error:
        raise BadControlRequest(str(error)) from None
