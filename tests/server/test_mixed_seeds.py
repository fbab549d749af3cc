"""If an interrupted load is completed with other seeds, every start says so."""

from pathlib import Path

import pytest

from server.test_project_load import SEEDED, SEEDS, directory, seed  # noqa: F401
from trinamo.cli.serve.initial import read_init
from trinamo.item_files.seeds import Seed
from trinamo.server.init.project_file import ProjectFile

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("directory")]

MIXED = "have changed since its load was interrupted"
OTHERS = [{"pk": {"S": "new"}, "g": {"S": "edited"}}]


@pytest.mark.parametrize("files", [SEEDED, SEEDED[:1]], ids=["edited", "left out"])
async def test_mixed_seeds_are_named_until_a_reset(directory, files):  # noqa: F811
    seed()
    async with directory() as db:
        await db.start_and_kill()
        await db.put("own", g="user")
        seed(OTHERS)
        said = await db.start(*files)
        assert MIXED in said
        assert "`trinamo reset --init --endpoint " in said
        assert (await db.items("tab")).items() >= {("own", "user"), ("k00", "seed")}
        assert MIXED in await db.start(*SEEDED)
        seed()
        assert MIXED in await db.start(*SEEDED)
        await db.cluster.reset()
        assert "reset" not in await db.start(*SEEDED) + await db.start(*SEEDED)
        assert await db.items("tab") == SEEDS


async def test_a_table_that_had_no_items_yet_takes_the_new_seeds(directory):  # noqa: F811
    seed()
    async with directory() as db:
        assert await db.start(*SEEDED, killed_after="CreateTable".__eq__) is None
        seed(OTHERS)
        assert "reset" not in await db.start(*SEEDED) + await db.start(*SEEDED)
        assert await db.items("tab") == {"new": "edited"}


@pytest.mark.parametrize(
    ("is_stored", "cell", "is_named"), [(True, "1.5", True), (True, "text", False), (False, "1.5", False)]
)
def test_the_advice_on_types_names_the_reset_only_for_stored_tables(capsys, is_stored, cell, is_named):
    seed()
    Path("tab.csv").write_text(f"pk,price\na,{cell}\n", encoding="utf-8")
    project = ProjectFile.read(Path("data")) if is_stored else None
    files = [Path("stack.json"), Seed(table="tab", path=Path("tab.csv"))]
    read_init(files, (), (), (), shared=False, project=project)
    assert ("trinamo reset --init" in capsys.readouterr().err) == is_named
