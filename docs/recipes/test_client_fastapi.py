"""A FastAPI service with the async client, and its test. The complete example of docs/client/guide.md."""

import os
from contextlib import asynccontextmanager

import pytest
from fastapi import FastAPI, Request
from fastapi.testclient import TestClient

from trinamo.client import Add, connect

PAGES = {
    "TableName": "pages",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


@asynccontextmanager
async def lifespan(app):
    async with connect(os.environ["DYNAMODB"], region="eu-west-1") as db:
        yield {"pages": db.table("pages")}


app = FastAPI(lifespan=lifespan)


@app.post("/pages/{name}/visits")
async def visit(name: str, request: Request):
    page = await request.state.pages.update({"id": name}, Add("visits", 1))
    return {"visits": page["visits"]}


@pytest.mark.dynamodb(tables=[PAGES])
def test_a_visit_is_counted(dynamodb_url, monkeypatch):
    monkeypatch.setenv("DYNAMODB", dynamodb_url)
    with TestClient(app) as web:  # the block runs `lifespan`
        assert web.post("/pages/home/visits").json() == {"visits": 1}
        assert web.post("/pages/home/visits").json() == {"visits": 2}
