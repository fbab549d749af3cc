"""A snapshot of moto's services other than DynamoDB, such as its queues and buckets."""

from collections.abc import Iterable
from tempfile import SpooledTemporaryFile
from typing import Any, Final

from trinamo.testing.patches.moto import other_backends
from trinamo.testing.side_effects.objects import Snapshot

OBJECTS_MAX: Final = 200_000


class MotoState:
    """The present state of moto, and of the containers in `others`. Call `close` at the end."""

    def __init__(self, others: Iterable[Any] = (), *, has_dynamodb: bool = False) -> None:
        self._has_dynamodb = has_dynamodb
        self._backends = list(other_backends(has_dynamodb=has_dynamodb))
        self._saved = Snapshot.of([*self._backends, *others], _is_of_moto, OBJECTS_MAX)
        files = (each for each in self._saved.reached if type(each) is SpooledTemporaryFile)
        self._files = [each for each in files if "close" not in vars(each)]  # an outer state has the others
        for file in self._files:
            vars(file)["close"] = lambda: None  # moto closes the file of a deleted S3 object

    def restore(self) -> None:
        old = set(map(id, self._saved.reached))
        for each in _objects_of_s3():  # moto raises a `ResourceWarning` for an object that is only dropped
            if id(each) not in old and type(each).__name__ == "FakeKey":
                each.dispose()
        for backend in other_backends(has_dynamodb=self._has_dynamodb):
            if backend not in self._backends:
                backend.reset()
        self._saved.restore()

    def close(self) -> None:
        kept = set(map(id, _objects_of_s3()))
        for file in self._files:
            del vars(file)["close"]
            if id(file) not in kept:
                file.close()


def _objects_of_s3() -> list[Any]:
    backends = [each for each in other_backends() if type(each).__module__ == "moto.s3.models"]
    return Snapshot.of(backends, _is_of_moto, OBJECTS_MAX).reached


def _is_of_moto(module: str) -> bool:
    return str(module).startswith("moto.")
