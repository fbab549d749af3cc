"""The credentials that a command signs with for a cluster. Those for AWS are simply the client's."""

import os

from trinamo.client.aws.credentials import (
    LOCAL_CREDENTIALS,
    DiscoveredCredentials,
    of_environment,
    plain_keys,
)
from trinamo.client.errors import NoCredentials
from trinamo.model.requests.signing import Credentials


class ClusterCredentials:
    """The user's plain keys, or a placeholder. Raises `NoCredentials`.

    Most clusters accept every signature. So a command asks neither STS nor SSO, and works offline, until it is refused.
    """

    def __init__(self, real: DiscoveredCredentials) -> None:
        self._real = real
        self._keys: Credentials | None = None
        self._has_others = False  # whether the user has credentials that are not plain
        self._refused = False

    async def credentials(self) -> Credentials:
        if self._refused:
            return await self._real.credentials()
        if self._keys is None:
            found = _plain_keys()
            self._keys = found if isinstance(found, Credentials) else LOCAL_CREDENTIALS
            self._has_others = isinstance(found, str)
        return self._keys

    def use_real_ones(self) -> bool:
        """The cluster has refused a signature. Return whether the next request has other credentials."""
        changes = self._has_others and not self._refused
        self._refused = self._has_others
        return changes


def _plain_keys() -> Credentials | str | None:
    """An `AWS_DEFAULT_PROFILE` that is missing, or differs from `AWS_PROFILE`, matters only for AWS."""
    try:
        return plain_keys()
    except NoCredentials:
        if not os.environ.get("AWS_DEFAULT_PROFILE"):
            raise
    named = os.environ.get("AWS_PROFILE")
    return of_environment() or (plain_keys(named) if named else None)
