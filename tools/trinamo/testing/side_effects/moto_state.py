"""A snapshot of moto's services, such as its queues and buckets, so that each repeat finds them as the first one did.

moto keeps its data in Python objects, so a `Snapshot` can restore them in place. Only S3 needs more: it keeps the body of each
object in a temporary file, and closes that file when the object is deleted. Such files are held open until `close`.
"""

from collections.abc import Iterable
from tempfile import SpooledTemporaryFile
from typing import Any, Final

from trinamo.testing.patches.moto import other_backends
from trinamo.testing.side_effects.objects import Snapshot

OBJECTS_MAX: Final = 200_000


class MotoState:
    """The present state of moto, and of the containers in `others`. Call `close` at the end.

    moto's own DynamoDB is left out, unless `has_dynamodb` is set.
    """

    def __init__(self, others: Iterable[Any] = (), *, has_dynamodb: bool = False) -> None:
        self._has_dynamodb = has_dynamodb
        self._backends = list(other_backends(has_dynamodb=has_dynamodb))
        self._saved = Snapshot.of([*self._backends, *others], _is_of_moto, OBJECTS_MAX)
        files = (value for value in self._saved.reached if type(value) is SpooledTemporaryFile)
        # An attribute of the instance hides the method `close`. A file that has one already belongs to an outer `MotoState`.
        self._files = [file for file in files if "close" not in vars(file)]
        for file in self._files:
            vars(file)["close"] = lambda: None  # moto closes the file of a deleted S3 object

    def restore(self) -> None:
        """Return to the saved state. Backends that were created since then are emptied."""
        saved_ids = set(map(id, self._saved.reached))
        # A `FakeKey` is an S3 object. The new ones are disposed of, because moto warns of one that is only dropped.
        for value in _objects_of_s3():
            if id(value) not in saved_ids and type(value).__name__ == "FakeKey":
                value.dispose()
        for backend in other_backends(has_dynamodb=self._has_dynamodb):
            if backend not in self._backends:
                backend.reset()
        self._saved.restore()

    def close(self) -> None:
        """Let moto close its files again, and close those whose S3 objects no longer exist."""
        live_ids = set(map(id, _objects_of_s3()))
        for file in self._files:
            del vars(file)["close"]
            if id(file) not in live_ids:
                file.close()


def _objects_of_s3() -> list[Any]:
    """Return all Python objects that moto's S3 backends lead to now."""
    backends = [each for each in other_backends() if type(each).__module__ == "moto.s3.models"]
    return Snapshot.of(backends, _is_of_moto, OBJECTS_MAX).reached


def _is_of_moto(module: str) -> bool:
    return str(module).startswith("moto.")
