"""Blocking requests to a running cluster's control API, `/_trinamo/`. Commands and `dynamodb_endpoint` send them."""

import json
from contextlib import suppress
from urllib.parse import quote, urlencode, urlsplit

from trinamo.base import Tree
from trinamo.base.release import mismatch
from trinamo.client.aws.credentials import DiscoveredCredentials, plain_keys
from trinamo.client.aws.destination import DEFAULT_REGION, at_url
from trinamo.client.network.blocking import Blocking, run
from trinamo.client.network.http_client import EXCHANGE_ERRORS, HttpClient, Origin, Response
from trinamo.model.requests.signing import SERVICE, Credentials, sign, stamp


class ControlRefused(RuntimeError):
    """The server has not performed a control request."""


class ControlClient:
    """Its methods raise `ControlRefused`, and `ConnectionError` if the server does not answer. One thread uses it.

    With `direct`, the proxy and the CA bundle of the environment are not used.
    """

    def __init__(
        self, url: str, seconds_max: float, machine: Blocking | None = None, *, direct: bool = False
    ) -> None:
        self._url = url.rstrip("/")
        self._seconds_max = seconds_max
        self._machine = machine or Blocking()
        self._direct = direct
        self._http = HttpClient(self._machine, keep=False, scheduler=self._machine)

    def request(
        self,
        method: str,
        name: str,
        body: Tree | None,
        token: str | None,
        credentials: Credentials | None = None,
        region: str = DEFAULT_REGION,
    ) -> Tree:
        """Return the result of a control request. The `body` of a GET is its query.

        Without `token` and `credentials`, the request is signed with the user's credentials if the cluster asks for that.
        This may raise `NoCredentials`.
        """
        path = f"/_trinamo/{quote(name, safe='/?=&%', errors='replace')}"
        if method == "GET" and body:
            path += "&" if "?" in path else "?"
            path += urlencode(body, quote_via=quote)
        encoded = b"" if body is None or method == "GET" else json.dumps(body).encode()
        headers = {"content-type": "application/json"}
        if token:
            headers["authorization"] = f"Bearer {token}"
        response = self.send(method, path, headers, encoded, None if token else credentials, region)
        if response.status == 401 and token is None and credentials is None and plain_keys() is not None:
            found = run(DiscoveredCredentials(self._machine, self._http).credentials())
            response = self.send(method, path, headers, encoded, found, region)
        result = self.read(response, path)
        if response.status >= 300:
            raise ControlRefused(str(result["error"])) if "error" in result else self._foreign(response, path)
        return result

    def mismatch(self, own: str) -> str | None:
        """Return one line if the server has another release than this program, `own`."""
        path = "/_trinamo/version"
        response = self.send("GET", path, {}, b"", None, DEFAULT_REGION)
        with suppress(ControlRefused):  # any other request reports that this is no cluster
            result = self.read(response, path)
            if "version" in result or result.get("error") == f"there is no {path}":
                return mismatch(f"the server at {self._url}", result.get("version"), own)
        return None

    def send(
        self,
        method: str,
        path: str,
        headers: dict[str, str],
        body: bytes,
        credentials: Credentials | None,
        region: str,
        service: str = SERVICE,
    ) -> Response:
        """Send any HTTP request once, with a signature if there are `credentials`."""
        url, machine = self._url, self._machine
        try:
            origin = Origin.of(url) if self._direct else at_url(url, None, None, machine).tables
            path, headers = urlsplit(url).path + path, {"host": str(origin), **headers}
            if credentials is not None:
                now = stamp(machine.wall())
                headers = sign(
                    headers, body, credentials, region, now, service=service, method=method, path=path
                )
            return run(
                self._http.exchange(
                    origin, headers, body, method=method, path=path, seconds_max=self._seconds_max
                )
            )
        except EXCHANGE_ERRORS as error:
            raise ConnectionError(f"no cluster responds at {url}: {error}") from error

    def read(self, response: Response, path: str) -> Tree:
        """Return the JSON object of a response to a request for `path`."""
        try:
            result = json.loads(response.body)
        except ValueError:
            result = None
        if not isinstance(result, dict):
            raise self._foreign(response, path)
        return result

    def _foreign(self, response: Response, path: str) -> ControlRefused:
        return ControlRefused(f"no cluster responds at {self._url}: {path} has status {response.status}")
