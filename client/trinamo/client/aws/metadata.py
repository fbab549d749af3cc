"""The credentials of the machine's role, from the endpoint of the container or of the instance (IMDSv2)."""

import os
from collections.abc import Mapping
from datetime import datetime
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

import orjson

from trinamo.client.aws.profiles import Profile
from trinamo.client.environment import Environment
from trinamo.client.errors import NoCredentials
from trinamo.client.network.http_client import EXCHANGE_ERRORS, HttpClient
from trinamo.model.requests.signing import Credentials

SOURCE_S_MAX: Final = 2.0  # these endpoints are on the same machine, or do not exist
CONTAINER_URL: Final = "http://169.254.170.2"
INSTANCE_URL: Final = "http://169.254.169.254"
CONTAINER_HOSTS: Final = frozenset(
    {"169.254.170.2", "169.254.170.23", "fd00:ec2::23", "localhost", "127.0.0.1", "::1"}
)
"""Hosts that may get the container's token without TLS, as AWS documents for `..._FULL_URI`."""
INSTANCE_TOKEN_S: Final = 21_600
_CONTAINER_ATTEMPTS: Final = 3  # as in botocore, like the pause between them
_PAUSE_S: Final = 1.0
_ROLES: Final = "/latest/meta-data/iam/security-credentials/"


class MachineRole:
    """Fetches the credentials of the container, or else of the instance. It uses no proxy."""

    def __init__(self, environment: Environment, client: HttpClient, profile: Profile) -> None:
        self._environment = environment
        self._profile = profile
        self._client = client
        self._variables = dict(os.environ)

    @property
    def is_possible(self) -> bool:
        """Whether there is an endpoint that may be asked. Raises `NoCredentials`."""
        disabled = self._variables.get("AWS_EC2_METADATA_DISABLED", "").lower() == "true"
        return _container_url(self._variables) is not None or not disabled

    async def fetch(self) -> Credentials:
        """Return the present credentials. Raises `NoCredentials`."""
        if _container_url(self._variables) is not None:
            fetch, attempts = self._of_container, _CONTAINER_ATTEMPTS
        else:
            fetch, attempts = self._of_instance, self._instance_attempts()
        for _ in range(attempts - 1):
            try:
                return await fetch()
            except NoCredentials:
                await self._environment.sleep(_PAUSE_S)
        return await fetch()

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
        return _read("the container's endpoint", await self._get("GET", url, headers))

    async def _of_instance(self) -> Credentials:
        base = self._variables.get("AWS_EC2_METADATA_SERVICE_ENDPOINT", INSTANCE_URL).rstrip("/")
        seconds = {"x-aws-ec2-metadata-token-ttl-seconds": str(INSTANCE_TOKEN_S)}
        token = await self._get("PUT", f"{base}/latest/api/token", seconds)
        shown = {"x-aws-ec2-metadata-token": token.decode("latin-1").strip()}
        roles = (await self._get("GET", base + _ROLES, shown)).decode("utf-8", "replace").split()
        if not roles:
            raise NoCredentials("this instance has no role")
        return _read("the instance's endpoint", await self._get("GET", base + _ROLES + roles[0], shown))

    async def _get(self, method: str, url: str, headers: Mapping[str, str]) -> bytes:
        try:
            response = await self._client.request(url, headers, method=method, seconds_max=SOURCE_S_MAX)
        except EXCHANGE_ERRORS as error:
            raise NoCredentials(
                f"no AWS credentials: none in the environment or a profile, and {error}"
            ) from error
        if response.status != 200:
            raise NoCredentials(f"{url} returned no credentials: status {response.status}")
        return response.body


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
    if parts.scheme != "https" and parts.hostname not in CONTAINER_HOSTS:
        raise NoCredentials(f"AWS_CONTAINER_CREDENTIALS_FULL_URI has the host {parts.hostname} without TLS")
    return full


def _read(where: str, body: bytes) -> Credentials:
    """Parse the answer of an endpoint."""
    try:
        answer: dict[str, Any] = orjson.loads(body)
        ends = datetime.fromisoformat(answer["Expiration"]).timestamp() if answer.get("Expiration") else None
        return Credentials(answer["AccessKeyId"], answer["SecretAccessKey"], answer.get("Token"), ends)
    except (orjson.JSONDecodeError, KeyError, TypeError, ValueError, AttributeError) as error:
        raise NoCredentials(f"{where} returned no credentials: {error!r}") from None
