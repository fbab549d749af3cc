"""The tables that object mappers create under moto also work with `--trinamo`. PynamoDB turns off botocore's validation."""

import pytest

from testing.chaos.chaos_runs import installed
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

SUITE = """
import bloop
import dyntastic
import moto
import pytest
from pynamodb import indexes
from pynamodb.attributes import UnicodeAttribute
from pynamodb.models import Model

UNITS = {"read_capacity_units": 2, "write_capacity_units": 3}
SETTINGS = [{}, UNITS, {"read_capacity_units": 2}, dict.fromkeys(UNITS, 0), dict.fromkeys(UNITS, "5")]
OTHERS = [{"billing_mode": "PAY_PER_REQUEST"}, {"stream_view_type": "NEW_IMAGE", "tags": {"team": "a"}}]


@pytest.fixture(autouse=True)
def aws():
    with moto.mock_aws():
        yield


@pytest.mark.parametrize("of_index", [{}, UNITS, dict.fromkeys(UNITS, 0), dict.fromkeys(UNITS)], ids=str)
@pytest.mark.parametrize("of_table", SETTINGS + OTHERS, ids=str)
def test_pynamodb(of_table, of_index):
    class ByOwner(indexes.GlobalSecondaryIndex):
        Meta = type("Meta", (), {"projection": indexes.IncludeProjection(["color"]), **of_index})
        owner = UnicodeAttribute(hash_key=True)

    class ByColor(indexes.LocalSecondaryIndex):
        Meta = type("Meta", (), {"projection": indexes.KeysOnlyProjection()})
        kind = UnicodeAttribute(hash_key=True)
        color = UnicodeAttribute(range_key=True)

    class Pet(Model):
        Meta = type("Meta", (), {"table_name": "pets", **of_table})
        kind, name = UnicodeAttribute(hash_key=True), UnicodeAttribute(range_key=True)
        owner, color = UnicodeAttribute(), UnicodeAttribute()
        by_owner, by_color = ByOwner(), ByColor()

    Pet.create_table()
    Pet("cat", "Tom", owner="Ann", color="gray").save()
    assert [each.color for each in (*Pet.by_owner.query("Ann"), *Pet.by_color.query("cat"))] == ["gray"] * 2


@pytest.mark.parametrize("mode", ["PROVISIONED", "PAY_PER_REQUEST"])
def test_dyntastic(mode):
    class Pet(dyntastic.Dyntastic):
        __table_name__, __hash_key__ = "pets", "name"
        name: str
        owner: str

    Pet.create_table(dyntastic.Index("owner", index_name="by-owner"), billing_mode=mode)
    Pet(name="Tom", owner="Ann").save()
    assert [each.name for each in Pet.query(dyntastic.A.owner == "Ann", index="by-owner")] == ["Tom"]


@pytest.mark.parametrize("mode", ["provisioned", "on_demand"])
def test_bloop(mode):
    class Pet(bloop.BaseModel):
        class Meta:
            billing = {"mode": mode}

        name, owner = bloop.Column(bloop.String, hash_key=True), bloop.Column(bloop.String)
        by_owner = bloop.GlobalSecondaryIndex(projection="keys", hash_key="owner")

    engine = bloop.Engine()
    engine.bind(Pet)
    engine.save(Pet(name="Tom", owner="Ann"))
    assert engine.query(Pet.by_owner, key=Pet.owner == "Ann").one().name == "Tom"
"""


@pytest.mark.parametrize("pynamodb", [pytest.param("5.5.1", marks=pytest.mark.soak), "6.1.0"])
def test_the_tables_of_mappers_are_created(tmp_path, monkeypatch, cache, pynamodb):
    pins = [f"pynamodb=={pynamodb}", "dyntastic==0.18.0", "bloop==3.1.1", "blinker==1.9.0"]
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "mappers", pins)))
    write(tmp_path, {"test_a.py": SUITE})
    printed = pytest_run(tmp_path, "--trinamo", "-Wignore", "--tb=line", AWS_DEFAULT_REGION="us-east-1")
    assert "32 passed" in printed, printed
    assert "Set the WriteCapacityUnits of the table" in printed
