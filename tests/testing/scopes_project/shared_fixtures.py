"""The project's conftest.py."""

import pytest
from common import LOCAL, create


def pytest_collection_modifyitems(items):
    items[:] = [each for each in items if isinstance(each.callspec.params["turn"], str)]
    items.sort(key=lambda each: int(each.callspec.params["turn"]))


@pytest.fixture(scope="session")
def local():
    create(LOCAL, "orders", "local")
    yield
    LOCAL.delete_table(TableName="orders")
