"""What the client leaves to botocore, the extra `trinamo[aws]`: all credentials and endpoints that are not plain.

botocore takes a third of a second to load, and blocks. So it is imported on first use, and called through `Scheduler.run_blocking`.
"""

from typing import Any, Final
from urllib.parse import urlsplit

from trinamo.client.errors import NoCredentials
from trinamo.model.requests.signing import Credentials

_INSTALL: Final = "which needs botocore: pip install 'trinamo[aws]'"


class BotocoreCredentials:
    """The credentials of botocore's chain. `reason` says which setting needs it; `region` is that of STS."""

    def __init__(self, profile: str | None, region: str | None, reason: str) -> None:
        self._profile = profile
        self._region = region
        self._reason = reason
        self._found: Any = None  # botocore's credentials, which renew themselves from the same source
        self._method: str | None = None  # botocore's name for that source

    def discard(self) -> None:
        """Make the next `fetch` ask the source again, even if the credentials seem valid."""
        self._found = None

    def fetch(self) -> Credentials:
        """Return the credentials, renewed if they expire soon. Blocks. Raises `NoCredentials`."""
        try:
            import botocore.session
        except ImportError:
            raise NoCredentials(f"{self._reason}, {_INSTALL}") from None
        try:
            if self._found is None:
                session = botocore.session.Session(profile=self._profile)
                if self._region is not None:
                    session.set_config_variable("region", self._region)
                found = session.get_credentials()
                # Another source may belong to another account.
                if found is not None and self._method in (None, found.method):
                    self._found, self._method = found, found.method
            frozen = self._found and self._found.get_frozen_credentials()
        except Exception as error:  # besides its own, botocore raises those of files, JSON and processes
            raise NoCredentials(f"{self._reason}, which failed: {error}") from error
        if frozen is None:
            raise NoCredentials(f"{self._reason}, which gave no credentials")
        return of_botocore(frozen, self._found)


def of_botocore(frozen: Any, source: object) -> Credentials:
    """Return botocore's frozen credentials as ours, with the expiry of their source."""
    expiry = getattr(source, "_expiry_time", None)  # it has no public name
    expires = None if expiry is None else expiry.timestamp()
    return Credentials(frozen.access_key, frozen.secret_key, frozen.token or None, expires)


class _Resolved(Exception):
    """Ends a call of botocore before anything is sent. Its argument is the URL."""


def botocore_endpoints(
    region: str, profile: str | None, reason: str, *, configured: bool
) -> tuple[str, str, str]:
    """Return the URLs that botocore uses for tables, streams and searches. Blocks. Raises `ValueError`.

    Without `configured`, URLs in the environment and the profile do not count.
    """
    try:
        import botocore.config
        import botocore.exceptions
        import botocore.session
    except ImportError:
        raise ValueError(f"{reason}, {_INSTALL}") from None
    config = botocore.config.Config(
        signature_version=botocore.UNSIGNED,  # so no credentials are looked up
        parameter_validation=False,
        account_id_endpoint_mode="disabled",
        defaults_mode="legacy",  # "auto" would ask the instance for its region
        **({} if configured else {"ignore_configured_endpoint_urls": True}),
    )
    try:
        session = botocore.session.Session(profile=profile)
        session.set_config_variable("endpoint_discovery_enabled", "false")
        session.register("before-call", _resolve)
        tables, streams = (
            session.create_client(name, region, config=config) for name in ("dynamodb", "dynamodbstreams")
        )
        search = getattr(tables, "search_vectors", tables.list_tables)  # older versions have none
        return _url_of(tables.list_tables), _url_of(streams.list_streams), _url_of(search)
    except botocore.exceptions.BotoCoreError as error:
        raise ValueError(f"there is no endpoint for {region}: {error}") from error


def _resolve(params: dict[str, Any], **_: object) -> None:
    raise _Resolved(params["url"])


def _url_of(operation: Any) -> str:
    """Return where botocore would send an operation. Only a call evaluates the rules for endpoints."""
    try:
        operation()
    except _Resolved as resolved:
        url = str(resolved)
        return url.removesuffix("/") if urlsplit(url).path == "/" else url
    raise AssertionError("botocore has created no request")
