"""Supplies the *audit*, which checks the test's requests against the project's deployment, such as its CloudFormation templates.

The audit needs two things from pytest: the templates that the settings name, and the tables that the ordinary run really uses.
"""

import json
import os
from collections.abc import Collection
from contextlib import suppress
from pathlib import Path

import attrs
import pytest

from trinamo.access.accesses import tables_of
from trinamo.access.operations import changes_tables
from trinamo.bugs.chaos.deployment.audit import NEEDS_DEPLOYMENT, Audit
from trinamo.bugs.chaos.suite import Suite
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.server.repeats.journal import Journal
from trinamo.templates.deployment import read_deployment


def deploy(suite: Suite, config: pytest.Config, kinds: Collection[str]) -> None:
    """Read the templates for the audit, before a test can mock the file system. Raises `pytest.UsageError`."""
    if NEEDS_DEPLOYMENT.isdisjoint(kinds):
        return
    try:
        pairs = (each.partition("=") for each in config.getini("dynamodb_parameters"))
        parameters = {name.strip(): value.strip() for name, _, value in pairs} | _parameters_of_run()
        deployment = read_deployment(config.rootpath, config.getini("dynamodb_deployment"), parameters)
    except (TypeError, ValueError) as error:
        raise pytest.UsageError(f"dynamodb_deployment: {error}") from None
    # The audit needs the environment to match tables to templates, by the variables that hold their names.
    suite.deploy(attrs.evolve(deployment, is_verbose=config.getoption("verbose", 0) > 0), kinds, os.environ)


def _parameters_of_run() -> dict[str, str]:
    """Return the values of `trinamo run --parameter`."""
    folder = os.environ.get("TRINAMO_HANDOVER")
    return json.loads(Path(folder, "parameters").read_bytes()) if folder else {}


class LocalTables:
    """Describes the tables of one test to the audit.

    It asks the database for their schemas. These requests do not count as usage, but they would use up a fault that the test
    has injected. So it is not used for such a test.
    """

    def __init__(self) -> None:
        self._schemas = Journal(float)
        """Serves only as a cache of schemas, so its clock always shows 0."""

    async def answer(
        self, audit: Audit, engine: Handle, handle: Handle, sent: ApiRequest
    ) -> bytes | ApiError:
        """Respond to a request with `handle`, and then describe its tables. `engine` is the database behind the cluster's layers."""
        tables = tables_of(sent.accesses).values()
        answer = await handle(sent)
        # The cached schemas may be out of date now.
        if changes_tables(sent.operation):
            self._schemas = Journal(float)
            return answer
        schemas = self._schemas
        schemas.engine = engine
        for table in tables:
            with suppress(ApiError):
                # This gives the audit the table's keys and indexes, and its TTL attribute.
                audit.meet(table.name, await schemas.schema_of(table), await schemas.expiry_of(table))
        return answer
