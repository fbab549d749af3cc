"""The credentials of the machine's role, from the endpoint of the container or of the instance (IMDS)."""

import ipaddress
import os
from collections.abc import Awaitable, Callable, Mapping
from datetime import datetime
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import orjson

from trinamo.client.aws.profiles import Profile
from trinamo.client.aws.settings import number_of
from trinamo.client.environment import Environment
from trinamo.client.errors import NoCredentials
from trinamo.client.network.http_client import EXCHANGE_ERRORS, HttpClient
from trinamo.client.network.transport import Lost, TimedOut
from trinamo.model.requests.signing import Credentials

SOURCE_S_MAX: Final = 2.0  # these endpoints are on the same machine, or do not exist
CONTAINER_URL: Final = "http://169.254.170.2"
INSTANCE_URL: Final = "http://169.254.169.254"
CONTAINER_HOSTS: Final = frozenset({"169.254.170.2", "169.254.170.23", "fd00:ec2::23", "localhost"})
"""Besides loopback addresses, these hosts may get the container's token without TLS, as AWS documents for `..._FULL_URI`."""
_WITHOUT_TOKENS: Final = (403, 404, 405)  # the statuses of an endpoint that has only IMDSv1
INSTANCE_TOKEN_S: Final = 21_600
_CONTAINER_ATTEMPTS: Final = 3  # as in botocore, like the pause between them
_PAUSE_S: Final = 1.0
_ROLES: Final = "/latest/meta-data/iam/security-credentials/"


class _Status(Exception):
    """The cause of a `NoCredentials` if an endpoint has responded with an error."""

    def __init__(self, status: int) -> None:
        super().__init__(status)
        self.status = status


class MachineRole:
    """Fetches the credentials of the container, or else of the instance. It uses no proxy."""

    def __init__(self, environment: Environment, client: HttpClient, profile: Profile) -> None:
        self._environment = environment
        self._profile = profile
        self._client = client.without_pool()  # the requests that wait for credentials may hold every slot
        self._variables = dict(os.environ)

    @property
    def is_possible(self) -> bool:
        """Whether there is an endpoint that may be asked. Raises `NoCredentials`."""
        disabled = self._variables.get("AWS_EC2_METADATA_DISABLED", "").lower() == "true"
        return _container_url(self._variables) is not None or not disabled

    async def fetch(self) -> Credentials:
        """Return the present credentials. Raises `NoCredentials`."""
        if _container_url(self._variables) is not None:
            return await self._retried(self._of_container, _CONTAINER_ATTEMPTS)
        return await self._of_instance(self._instance_attempts())

    async def _retried[T](self, step: Callable[[], Awaitable[T]], attempts: int) -> T:
        for _ in range(attempts - 1):
            try:
                return await step()
            except NoCredentials:
                await self._environment.sleep(_PAUSE_S)
        return await step()

    def _instance_attempts(self) -> int:
        """Return the configured number. The default is botocore's, because most machines have no such endpoint."""
        setting = self._profile.setting("metadata_service_num_attempts") or "1"
        if not setting.strip().isdecimal():
            raise NoCredentials(f"metadata_service_num_attempts must be a whole number, not {setting!r}")
        return int(setting)

    async def _of_container(self) -> Credentials:
        url = _container_url(self._variables)
        assert url is not None
        headers = {}
        token = container_token(self._variables)
        if token:
            headers["authorization"] = token
        return _read("the container's endpoint", await self._get("GET", url, headers, SOURCE_S_MAX))

    async def _of_instance(self, attempts: int) -> Credentials:
        base = self._variables.get("AWS_EC2_METADATA_SERVICE_ENDPOINT", INSTANCE_URL).rstrip("/")
        seconds = max(SOURCE_S_MAX, number_of(self._profile, "metadata_service_timeout") or 0)
        token = await self._token(base, attempts, seconds)
        repeats_token = False

        async def get(url: str) -> bytes:
            headers = {} if isinstance(token, NoCredentials) else {"x-aws-ec2-metadata-token": token}
            return await self._get("GET", url, headers, seconds)

        async def role() -> str:
            nonlocal token, repeats_token
            if repeats_token:  # IMDSv1 has failed too, so the instance may require the token that timed out
                token = await self._token(base, 1, seconds)
            repeats_token = isinstance(token, NoCredentials) and _has_timed_out(token)
            roles = (await get(base + _ROLES)).decode("utf-8", "replace").split()
            if not roles:
                raise NoCredentials("this instance has no role")
            return roles[0]

        async def credentials() -> Credentials:
            return _read("the instance's endpoint", await get(url))

        try:
            url = base + _ROLES + await self._retried(role, attempts)
        except NoCredentials as error:
            if isinstance(token, NoCredentials):
                raise NoCredentials(f"{token}; without a token, {error}{_hop_advice(token)}") from error
            raise
        return await self._retried(credentials, attempts)

    async def _token(self, base: str, attempts: int, seconds: float) -> str | NoCredentials:
        """Return the token of IMDSv2, or the failure after which IMDSv1 is worth a try. Raises `NoCredentials`."""
        headers = {"x-aws-ec2-metadata-token-ttl-seconds": str(INSTANCE_TOKEN_S)}
        has_v1 = (self._profile.setting("ec2_metadata_v1_disabled") or "").lower() != "true"

        async def request() -> str | NoCredentials:
            try:
                token = await self._get("PUT", f"{base}/latest/api/token", headers, seconds)
            except NoCredentials as error:
                cause = error.__cause__
                is_unsupported = isinstance(cause, _Status) and cause.status in _WITHOUT_TOKENS
                if has_v1 and (is_unsupported or _has_timed_out(error)):
                    return error
                raise
            return token.decode("latin-1").strip()

        try:
            return await self._retried(request, attempts)
        except NoCredentials as error:
            # Most machines have no such endpoint, and must not wait for it twice.
            was_reached = isinstance(error.__cause__, Lost)
            has_failed = isinstance(error.__cause__, _Status) and error.__cause__.status != 400
            if not (was_reached or has_failed):
                raise
            if has_v1:
                return error
            raise NoCredentials(f"{error}; ec2_metadata_v1_disabled is set{_hop_advice(error)}") from error

    async def _get(self, method: str, url: str, headers: Mapping[str, str], seconds: float) -> bytes:
        try:
            response = await self._client.request(url, headers, method=method, seconds_max=seconds)
        except EXCHANGE_ERRORS as error:
            raise NoCredentials(
                f"no AWS credentials: none in the environment or a profile, and {error}"
            ) from error
        if response.status != 200:
            status = response.status
            raise NoCredentials(f"{url} returned no credentials: status {status}") from _Status(status)
        return response.body


def _has_timed_out(failure: NoCredentials) -> bool:
    return isinstance(failure.__cause__, TimedOut)


def _hop_advice(failure: NoCredentials) -> str:
    """Return the fix for a token that never arrives, as in Docker on an instance with a hop limit of 1."""
    is_dropped = _has_timed_out(failure)
    return "; in a container, set the instance's HttpPutResponseHopLimit to 2" if is_dropped else ""


def container_token(variables: Mapping[str, str]) -> str | None:
    """Return the token for the container's endpoint, None if there is none. Raises `NoCredentials`."""
    path = variables.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE")
    if not path:
        return variables.get("AWS_CONTAINER_AUTHORIZATION_TOKEN")
    try:
        return Path(path).read_text(encoding="utf-8").strip()
    except OSError as error:
        raise NoCredentials(f"{path}: {error.strerror}") from None


def _container_url(variables: Mapping[str, str]) -> str | None:
    relative = variables.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI")
    if relative:
        return CONTAINER_URL + relative
    full = variables.get("AWS_CONTAINER_CREDENTIALS_FULL_URI")
    if not full:
        return None
    parts = urlsplit(full)
    if parts.scheme != "https" and not _is_container_host(parts.hostname or ""):
        raise NoCredentials(f"AWS_CONTAINER_CREDENTIALS_FULL_URI has the host {parts.hostname} without TLS")
    return full


def _is_container_host(host: str) -> bool:
    try:
        return host in CONTAINER_HOSTS or ipaddress.ip_address(host).is_loopback
    except ValueError:
        return False


def _read(where: str, body: bytes) -> Credentials:
    """Parse the answer of an endpoint."""
    try:
        answer: dict[str, Any] = orjson.loads(body)
        ends = datetime.fromisoformat(answer["Expiration"]).timestamp() if answer.get("Expiration") else None
        return Credentials(answer["AccessKeyId"], answer["SecretAccessKey"], answer.get("Token"), ends)
    except (orjson.JSONDecodeError, KeyError, TypeError, ValueError, AttributeError) as error:
        raise NoCredentials(f"{where} returned no credentials: {error!r}") from None
