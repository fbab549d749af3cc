"""Bugs in the enforcement of capacity."""

import pytest

from sim.planted.planting import plant, rewrite, whole_cluster
from trinamo.gateway.throttled.items import ThrottledItems
from trinamo.server.service.request_router import RequestRouter

THROTTLING = whole_cluster("throttling", nodes=3, chaos_s=4.0, think_mean_s=0.03)


@plant("the fast path is not throttled", THROTTLING)
def _fast_path_is_free(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, RequestRouter.start_fast, "or node.config.throttling", "")


@plant("the throttled part of a batch is written", THROTTLING)
def _writes_unprocessed(patch: pytest.MonkeyPatch) -> None:
    old = "await self._items.write_many(table, admitted)"
    new = "(await self._items.write_many(table, writes))[: len(admitted)]"
    rewrite(patch, ThrottledItems.write_many, old, new)
