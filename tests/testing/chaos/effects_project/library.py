"""An application with state outside its calls. Every function that reads and writes loses updates."""

import asyncio
import functools

import aiobotocore.session
import boto3
import fastapi
import flask

web = flask.Flask(__name__)
api = fastapi.FastAPI()
FORMATS = []


class Storage:
    table = None

    @classmethod
    def open(cls):
        if cls.table is None:
            cls.table = boto3.resource("dynamodb", region_name="eu-west-1").create_table(
                TableName="shelves",
                KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
                AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
                BillingMode="PAY_PER_REQUEST",
            )
            cls.table.put_item(Item={"id": "rules", "days": 14, "seal": b"\xff"})
        return cls.table


def found_library():
    table = Storage.open()
    branches = table.get_item(Key={"id": "branches"}, ConsistentRead=True).get("Item", {"n": 0})
    table.put_item(Item={"id": "branches", "n": branches["n"] + 1})
    return branches["n"] + 1


def add_shelf(name):
    Storage.open().put_item(Item={"id": name, "n": 0}, ConditionExpression="attribute_not_exists(id)")


def lend(name):
    rules = Storage.open().get_item(Key={"id": "rules"}, ConsistentRead=True)["Item"]
    shelf = Storage.open().get_item(Key={"id": name}, ConsistentRead=True)["Item"]
    Storage.open().put_item(Item={"id": name, "n": shelf["n"] + rules["days"]})
    return rules["seal"]


@web.post("/scans")
def add_scan():
    with flask.request.files["scan"].stream as scan:
        size = len(scan.read())
    shelf = Storage.open().get_item(Key={"id": "scans"}, ConsistentRead=True)["Item"]
    Storage.open().put_item(Item={"id": "scans", "n": shelf["n"] + size})
    return {"size": size}


@web.post("/texts")
def add_text():
    size = len(flask.request.stream.read()) or flask.abort(400)
    shelf = Storage.open().get_item(Key={"id": "texts"}, ConsistentRead=True)["Item"]
    Storage.open().put_item(Item={"id": "texts", "n": shelf["n"] + size})
    return {"size": size}


@api.post("/films")
async def add_film(film: fastapi.UploadFile, tasks: fastapi.BackgroundTasks):
    size = len(await film.read())
    await film.close()
    shelf = Storage.open().get_item(Key={"id": "films"}, ConsistentRead=True)["Item"]
    Storage.open().put_item(Item={"id": "films", "n": shelf["n"] + size})
    tasks.add_task(int)
    return [size, len(tasks.tasks)]


@api.post("/maps")
async def add_map(request: fastapi.Request):
    async with request.form() as form:
        size = len(await form["map"].read())
    shelf = Storage.open().get_item(Key={"id": "maps"}, ConsistentRead=True)["Item"]
    Storage.open().put_item(Item={"id": "maps", "n": shelf["n"] + size})
    return size


@functools.cache
def fines():
    table = boto3.resource("dynamodb", region_name="eu-west-1").create_table(
        TableName="fines",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    table.wait_until_exists()
    table.put_item(Item={"id": "due", "n": 2})
    FORMATS.append("book")
    return table


@functools.cache
def first_fine():
    return fines().get_item(Key={"id": "due"}, ConsistentRead=True)["Item"]["n"]


def fine():
    fines().reload()
    shelf = fines().get_item(Key={"id": "due"}, ConsistentRead=True)["Item"]
    fines().put_item(Item={"id": "due", "n": shelf["n"] + 1})


def fine_again():
    amount = first_fine()
    shelf = fines().get_item(Key={"id": "due"}, ConsistentRead=True)["Item"]
    fines().put_item(Item={"id": "due", "n": shelf["n"] + amount})


async def client_of_this_loop():
    # Chaos restores neither the attributes of a function nor the objects of a mapper.
    state, loop = vars(client_of_this_loop), asyncio.get_running_loop()
    if state.get("loop") is not loop:
        if state:
            await state.pop("client").close()  # after a failure here, no later try can succeed
        opening = state.setdefault("session", aiobotocore.session.get_session()).create_client(
            "dynamodb", "eu-west-1", verify=False
        )
        state.update(loop=loop, client=await opening.__aenter__())
    return state["client"]


async def reserve():
    client, key = await client_of_this_loop(), {"id": {"S": "reserved"}}
    shelf = (await client.get_item(TableName="shelves", Key=key, ConsistentRead=True))["Item"]
    await client.put_item(TableName="shelves", Item=key | {"n": {"N": str(int(shelf["n"]["N"]) + 1)}})
