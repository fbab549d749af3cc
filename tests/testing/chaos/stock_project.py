"""The files of a small project. `sell` has a lost update, and all tests share the table."""

APP = """
import boto3

table = boto3.resource("dynamodb", "us-east-1").Table("things")

def stock():
    return int(table.get_item(Key={"id": "a"}, ConsistentRead=True)["Item"]["n"])

def sell():
    table.put_item(Item={"id": "a", "n": stock() - 1})
"""
CONFTEST = """
import app, pytest, tables

@pytest.fixture(scope="session", autouse=True)
def things():
    app.table.meta.client.create_table(**tables.table("things"))
    app.table.put_item(Item={"id": "a", "n": 5})
    yield
    app.table.delete()
"""
FLAGS = "--trinamo", "--dynamodb-chaos-only=race"
