"""Entities share a table with ElectroDB (docs/client/existing-tables.md)."""

import asyncio
import json
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated

import pytest

from javascript.workspace import Project
from toolchains import needs
from trinamo.client import Index, Key, OmitNone, Schema, Set, connect, formats
from trinamo.testing import cluster_in_thread

pytestmark = [pytest.mark.slow, needs("node")]
TEAM = "Web $ Ops"


@dataclass
class Task:
    team: str
    rank: int
    title: str
    owner: str
    due: Annotated[datetime, formats.JavaScriptDate]
    note: Annotated[str | None, OmitNone] = None


TASKS = Schema(
    Task,
    key={"pk": "$board#team_{team:rest,lower}", "sk": "$task_1#rank_{rank:04d}#title_{title:rest,lower}"},
    indexes={"gsi1": {"gpk": "$board#owner_{owner:rest,lower}", "gsk": "$task_1#due_{due:raw,lower}"}},
    tag={"__edb_e__": "Task", "__edb_v__": "1"},
)


def day(number):
    return datetime(2026, 3, number, tzinfo=UTC)


def in_javascript(rank, title, owner, **more):
    return {
        "team": TEAM,
        "rank": rank,
        "title": title,
        "owner": owner,
        "due": f"2026-03-{rank:02}T00:00:00.000Z",
        **more,
    }


async def share(url, project):
    async with connect(url) as db:
        table = db.table("board")
        await table.create({"pk": "S", "sk": "S"}, indexes=[Index("gsi1", {"gpk": "S", "gsk": "S"})])
        project.run("node", "tasks.cjs", url, "write")
        tasks = table.entity(TASKS)
        report = await tasks.verify()
        assert (report.matched, report.mismatches) == (3, ())
        first = await tasks.get(team=TEAM, rank=2, title="Learn C#")
        assert first == Task(TEAM, 2, "Learn C#", "Ann", day(2))
        second, third = await tasks.index("gsi1").query(Key("due") > day(2), owner="Ann").all()
        await tasks.put(replace(first, note="soon"))
        await tasks.update(second, Set("owner", "Bob"))
        await tasks.delete(third)
        await tasks.create(Task(TEAM, 12, "Try F#", "Bob", day(12)))
    return json.loads(project.run("node", "tasks.cjs", url, "read"))


def test_electrodb_reads_what_entities_wrote_in_its_table(workspace):
    project = Project(workspace, Path(__file__).parent / "electrodb")
    with cluster_in_thread(nodes=1) as cluster:
        of_team, of_bob, created = asyncio.run(share(cluster.url, project))
    assert created == in_javascript(12, "Try F#", "Bob")
    assert of_bob == [in_javascript(10, "Ship It", "Bob"), created]
    assert of_team == [in_javascript(2, "Learn C#", "Ann", note="soon"), *of_bob]
