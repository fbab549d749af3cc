"""The README's test of a crash during a commit. It needs pytest-trio."""

import pytest

from trinamo.client import connect
from trinamo.testing import cluster


@pytest.mark.trio
async def test_a_commit_survives_a_crash(autojump_clock):
    async with cluster() as running, connect(running) as db:
        for name in "orders", "invoices":
            await db.table(name).create({"id": "S"})
        fault = running.faults.crash_at("transaction_committed")
        async with db.transaction() as t:
            t.put("orders", {"id": "a"})
            t.put("invoices", {"id": "a"})
        assert fault.crashed == "n1"
        assert await db.table("invoices").get({"id": "a"})
