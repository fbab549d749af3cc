"""A small sample of the fuzzer's cases; `tools/test --all` runs 10 million."""

from collections.abc import Callable
from typing import Any

import pytest

from attacks.fuzz import Failed, run_batch
from trinamo.gateway import fast_path
from trinamo.gateway.http.fast_server import FastServer
from trinamo.gateway.operations.items import get_item
from world.sockets import needs_epoll


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["http", "calls", "message"])
def test_mutated_input_causes_no_unexpected_exception(kind: str) -> None:
    run_batch(kind, 0, 2_000)


def _ignores_projections(patch: pytest.MonkeyPatch) -> None:
    render = fast_path.FastPath._render_get
    whole = get_item.check(get_item.SHAPE.accept({"TableName": "tab", "Key": {"pk": {"S": "a"}}}))
    patch.setattr(
        fast_path.FastPath,
        "_render_get",
        lambda self, given, request, _, *rest: render(self, given, request, whole, *rest),
    )


def _repeats_a_write_if_more_bytes_arrive(patch: pytest.MonkeyPatch) -> None:
    on_result = FastServer._on_result

    def forget(self: FastServer, connection: Any, stream: Any, result: Any) -> None:
        on_result(self, connection, stream, result if connection.finished is None else None)

    patch.setattr(FastServer, "_on_result", forget)


@needs_epoll
@pytest.mark.soak
@pytest.mark.parametrize("plant", [_ignores_projections, _repeats_a_write_if_more_bytes_arrive])
def test_a_bug_that_is_planted_in_the_fast_path_is_found(
    plant: Callable[[pytest.MonkeyPatch], None], monkeypatch: pytest.MonkeyPatch
) -> None:
    plant(monkeypatch)
    with pytest.RaisesGroup(pytest.RaisesExc(Failed, match="differ"), flatten_subgroups=True):
        run_batch("items", 0, 3_000)
