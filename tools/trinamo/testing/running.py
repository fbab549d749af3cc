"""A server that is running already, with the methods of `ThreadCluster`: the setting `dynamodb_endpoint`.

Its tables may be somebody's work. So a snapshot is taken first. A reset returns to that, and so does the end of the run.
"""

import http.client
import json
import os
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import TYPE_CHECKING, Any, Final, NoReturn, Self
from urllib.parse import quote, urlsplit

from trinamo.faults import InvalidFault
from trinamo.faults.verbs import VerbMethods
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.operations import (
    AUTO_SCALING,
    AUTO_SCALING_SIGNING_NAME,
    AUTO_SCALING_TARGETS,
    service_of,
)
from trinamo.model.requests.signing import SERVICE, Credentials, sign, stamp
from trinamo.testing.environment import KEY
from trinamo.testing.permissions import PermissionMethods

if TYPE_CHECKING:
    from trinamo.templates import Declared
    from trinamo.testing.used import Usage

SECONDS_MAX: Final = 120.0  # a snapshot or the removal of a node may copy much data


class ControlRefused(RuntimeError):
    """The server has not performed a control request."""


class RunningCluster(PermissionMethods):
    """Its methods raise `ControlRefused`, and `ConnectionError` if the server does not answer."""

    def __init__(self, url: str, account: str | None, region: str) -> None:
        self.url = url
        self.clock = _Clock(self)
        self.faults = _Faults(self)
        key = account or os.environ.get("AWS_ACCESS_KEY_ID") or KEY
        self._credentials = Credentials(key, os.environ.get("AWS_SECRET_ACCESS_KEY") or KEY)
        self._region = region
        self.caller = {"credentials": self._credentials, "region": region}
        """Selects the same tables for `trinamo.client`."""
        self._token = os.environ.get("TRINAMO_CONTROL_TOKEN")
        self._original: str

    def __repr__(self) -> str:
        return f"<RunningCluster at {self.url}>"

    def __enter__(self) -> Self:
        self._original = self.snapshot()
        return self

    def __exit__(self, *exception: object) -> None:
        self.reset()
        self.remove_snapshot(self._original)

    def request(
        self, operation: str, parameters: Mapping[str, Any], *, region: str | None = None
    ) -> dict[str, Any]:
        """Perform an operation of the API, with its JSON parameters and result. Raises `ApiError`."""
        return self._request("/", operation, parameters, region)

    def _request(
        self, path: str, operation: str, parameters: Mapping[str, Any], region: str | None
    ) -> dict[str, Any]:
        target = AUTO_SCALING_TARGETS.get(operation) or f"{service_of(operation)}.{operation}"
        headers = {"Content-Type": "application/x-amz-json-1.0", "X-Amz-Target": target}
        status, answer = self._send("POST", path, headers, parameters, region)
        if status == 200:
            return answer
        code = answer.pop("__type", "").rpartition("#")[2]
        message = answer.pop("message", None) or answer.pop("Message", None)
        raise ApiError(code, message, status=status, members=answer)

    def control(self, method: str, name: str, **body: Any) -> dict[str, Any]:
        """Perform a request of the control API."""
        headers = {"Content-Type": "application/json"}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        given = {member: value for member, value in body.items() if value is not None}
        status, answer = self._send(
            method, f"/_trinamo/{quote(name, safe='/?=&')}", headers, None if method == "GET" else given
        )
        if status != 200:
            raise ControlRefused(answer.get("error") or f"{self.url} is no Trinamo: it answers {status}")
        return answer

    def _send(
        self, method: str, path: str, headers: dict[str, str], tree: Any, region: str | None = None
    ) -> tuple[int, dict[str, Any]]:
        parts = urlsplit(self.url)
        body = b"" if tree is None else json.dumps(tree).encode()
        if "Authorization" not in headers:
            headers, now = {**headers, "Host": parts.netloc}, stamp(time.time())
            is_scaling = headers.get("X-Amz-Target", "").startswith(AUTO_SCALING)
            service = AUTO_SCALING_SIGNING_NAME if is_scaling else SERVICE
            headers = sign(
                headers,
                body,
                self._credentials,
                region or self._region,
                now,
                service=service,
                method=method,
                path=path,
            )
        kind = http.client.HTTPSConnection if parts.scheme == "https" else http.client.HTTPConnection
        try:
            with closing(kind(parts.netloc, timeout=SECONDS_MAX)) as connection:
                connection.request(method, path, body, headers)
                response = connection.getresponse()
                text = response.read()
        except (OSError, http.client.HTTPException) as error:
            raise ConnectionError(f"no cluster answers at {self.url}: {error}") from None
        try:
            answer = json.loads(text or b"{}")
        except ValueError:
            answer = None
        if not isinstance(answer, dict):
            raise ControlRefused(f"{self.url} is no Trinamo: it answers {response.status}, without JSON")
        return response.status, answer

    def load(self, *tables: "Declared", parameters: Mapping[str, str] | None = None) -> None:
        """Create tables, with their items: see `TrioCluster.load`."""
        import trio

        from trinamo.gateway.http.request_log import BACKGROUND_URL
        from trinamo.server.init.loader import InitialLoader
        from trinamo.testing.frozen_time import UnfrozenClock
        from trinamo.testing.loading import load_tables
        from trinamo.world import SystemClock

        async def perform(request: Any) -> bytes:
            path = BACKGROUND_URL.decode()  # initial items are neither throttled nor counted
            return json.dumps(
                self._request(path, request.operation, request.parameters, request.region)
            ).encode()

        async def load() -> None:
            loader = InitialLoader(perform, SystemClock(), self._region)
            await load_tables(loader, tables, parameters, shared=False)

        with ThreadPoolExecutor(1) as pool:  # this thread may run an event loop
            pool.submit(lambda: trio.run(load, clock=UnfrozenClock())).result()

    def reset(self, snapshot: str | None = None) -> None:
        """Return to a snapshot, or to the tables that the server had. Remove faults, and set the clock back."""
        self.control("POST", "reset", snapshot=snapshot or self._original)

    def snapshot(self) -> str:
        return str(self.control("POST", "snapshot")["id"])

    def restore(self, id_: str) -> None:
        self.control("POST", "restore", id=id_)

    def remove_snapshot(self, id_: str) -> None:
        self.control("DELETE", f"snapshot/{id_}")

    _take_baseline = snapshot

    def split(
        self,
        table: str,
        key: dict[str, Any] | None = None,
        *,
        index: str | None = None,
        region: str | None = None,
    ) -> list[int]:
        answer = self.control("POST", "split", table=table, key=key, index=index, region=region)
        return [each["id"] for each in answer["partitions"]]

    def add_node(self) -> str:
        return str(self.control("POST", "nodes")["node"])

    def remove_node(self, name: str) -> None:
        self.control("DELETE", f"nodes/{name}")

    def usage(self) -> "Usage":
        from trinamo.testing.used import Usage

        return Usage(
            lambda request: self.control("POST", "usage", **request),
            lambda name: self.control("GET", "usage" if name is None else f"usage?recording={name}"),
        )

    def describe(self) -> dict[str, Any]:
        return self.control("GET", "cluster")

    def _control_request(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any]:
        return self.control(method, name, **body)

    def transactions(self) -> dict[str, Any]:
        return self.control("GET", "transactions")

    def regions(self, table: str | None = None) -> dict[str, Any]:
        return self.control("GET", "regions" if table is None else f"regions?table={table}")

    def lost_writes(self, table: str) -> list[dict[str, Any]]:
        from trinamo.testing.lost_writes import LISTED_MAX, lost_writes_in

        return lost_writes_in(self.control("GET", f"regions?lost={LISTED_MAX}&table={table}"), table)

    def trigger(self, *_: object, **__: object) -> NoReturn:
        raise ControlRefused(
            f"the server at {self.url} cannot call a function of this process: use its --trigger"
        )


class _Clock:
    def __init__(self, cluster: RunningCluster) -> None:
        self._cluster = cluster

    def advance(self, by: float | str) -> float:
        return float(self._cluster.control("POST", "clock", advance=by)["offset_s"])


class _Fault:
    """A fault of the server. Once it has ended, its counts are those that were read last."""

    def __init__(self, faults: "_Faults", id_: str) -> None:
        self.id = id_
        self._faults = faults
        self._shown: dict[str, Any] = {"id": id_, "matched": 0, "fired": 0}

    def show(self) -> dict[str, Any]:
        self._shown = next((each for each in self._faults.show() if each["id"] == self.id), self._shown)
        return self._shown

    @property
    def matched(self) -> int:
        return int(self.show()["matched"])

    @property
    def fired(self) -> int:
        return int(self.show()["fired"])


class _Faults(VerbMethods[_Fault]):
    def __init__(self, cluster: RunningCluster) -> None:
        self._cluster = cluster

    def _request(self, method: str, name: str = "faults", **body: Any) -> dict[str, Any]:
        try:
            return self._cluster.control(method, name, **body)
        except ControlRefused as error:
            raise InvalidFault(str(error)) from None

    def add(self, verb: str, **fields: Any) -> _Fault:
        given = {name.rstrip("_"): value for name, value in fields.items()}
        return _Fault(self, self._request("POST", verb=verb, **given)["id"])

    def crash(self, node: str) -> dict[str, Any]:
        return self._request("POST", verb="crash", node=node)

    def restart(self, node: str) -> dict[str, Any]:
        return self._request("POST", verb="restart", node=node)

    def transfer(self, table: str, to: str, key: dict[str, Any] | None = None) -> dict[str, Any]:
        return self._request("POST", verb="transfer", table=table, to=to, key=key)

    def repair(self) -> list[str]:
        return list(self._request("POST", verb="repair")["removed"])

    def remove(self, id_: str) -> str:
        return str(self._request("DELETE", f"faults/{id_}")["removed"][0])

    def clear(self) -> list[str]:
        return list(self._request("DELETE")["removed"])

    def show(self) -> list[dict[str, Any]]:
        return list(self._request("GET")["faults"])
