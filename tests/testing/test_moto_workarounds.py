"""Suites for moto that have adapted a library to it, or that use an older moto."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

ADAPTED = """
import asyncio, inspect, types
import pytest
from aiobotocore import endpoint
from aiobotocore.session import get_session
from moto import mock_aws
from tables import put, table

convert = endpoint.convert_to_response_dict

def wrapping(response, model):
    content = asyncio.sleep(0, response.content)
    return convert(types.SimpleNamespace(headers={}, status_code=response.status_code, content=content), model)

def editing(response, model):
    if not inspect.isawaitable(response._content):  # aiobotocore converts a response twice
        response._content = asyncio.ensure_future(asyncio.sleep(0, response.content))
    return convert(response, model)

async def reading(response, model):
    return {"headers": {}, "status_code": response.status_code, "body": response.raw.read()}

def watching(response, model):
    return convert(response, model)

async def use():
    async with get_session().create_client("dynamodb", "eu-north-1") as client:
        with pytest.raises(client.exceptions.ResourceNotFoundException):
            await put(client, "boats")
        await client.create_table(**table("boats"))
        await put(client, "boats")
        return await client.scan(TableName="boats", Limit=1)

@pytest.mark.parametrize("patch", [wrapping, editing, reading, watching])
def test_boats(monkeypatch, patch):
    monkeypatch.setattr(endpoint, "convert_to_response_dict", patch)
    with mock_aws():
        assert asyncio.run(use())["LastEvaluatedKey"] == {"id": {"S": "a"}}  # moto has no cursor here
"""


def test_aiobotocore_works_after_it_was_patched_for_the_responses_of_moto(tmp_path):
    write(tmp_path, {"test_boats.py": ADAPTED})
    output = pytest_run(tmp_path, "--trinamo")
    assert "\n4 passed" in output, output


def test_moto_3_gets_a_warning_with_the_oldest_supported_version(tmp_path):
    files = {
        "moto/__init__.py": "__version__ = '3.1.0'",
        "test_boats.py": "import moto\ndef test_boats(): ...",
    }
    write(tmp_path, files)
    assert "does not support moto 3.1.0: install moto 4.2 or later" in pytest_run(tmp_path, "--trinamo")
