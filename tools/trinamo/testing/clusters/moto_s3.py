"""The buckets of a test's cluster, unless it has others: those of moto, while `mock_aws` is active. Nothing reaches AWS."""

from collections.abc import Callable
from typing import Any, Final, NoReturn

from trinamo.s3.choice import StoreChoice, open_store
from trinamo.s3.server import ServerStore
from trinamo.s3.store import ObjectStore, no_such_bucket
from trinamo.testing.patches.botocore import with_session
from trinamo.testing.patches.moto import active_moto
from trinamo.world.threads import run_in_thread

_WHY: Final = (
    "S3 is not configured: use moto's mock_aws, or set the dynamodb_s3 setting or the s3 argument to a directory or "
    "a URL"
)


def choose_store(choice: StoreChoice) -> ObjectStore:
    """Return the store that a test names, or else moto's. Raises `ValueError`."""
    return MotoStore() if choice is None else open_store(choice)


class MotoStore(ServerStore):
    """Reaches moto's buckets. moto answers only requests for AWS, so the client has AWS's URL, but no network.

    It overrides three steps of `ServerStore`: `_connect` makes the boto3 client, `_call` performs one request with it,
    and `_run` moves that blocking call to a thread.
    """

    def __init__(self) -> None:
        super().__init__("https://s3.amazonaws.com")

    def _connect(self) -> Any:
        return with_session(super()._connect(), _NoNetwork())

    async def _call[T](self, work: Callable[[Any], T]) -> T:
        if active_moto() is None:
            raise no_such_bucket(_WHY)
        return await super()._call(work)

    async def _run[T](self, call: Callable[[], T]) -> T:
        return await run_in_thread(call, abandon_on_cancel=True)  # moto never waits for the event loop


class _NoNetwork:
    """Gets the requests that moto has not answered, as after the end of `mock_aws`."""

    def send(self, request: object) -> NoReturn:
        raise no_such_bucket(_WHY)

    def close(self) -> None:
        pass
