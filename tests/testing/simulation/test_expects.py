"""`expects` names the errors that do not fail a test."""

from contextlib import suppress

import boto3
import pytest
from botocore.exceptions import ClientError

from testing.simulation.support import NOWHERE, add, fails, passes, table
from trinamo.client import connect
from trinamo.testing import simulate
from trinamo.testing.simulation.virtual import SimulationStopped

OF_ANOTHER_SESSION = boto3.Session().client("dynamodb", **NOWHERE).exceptions.ResourceNotFoundException


def mistaken():
    add()
    return {}["name"]


def scan():
    table.meta.client.scan(TableName="other")


def scan_quietly():
    with suppress(ClientError):
        scan()


async def scan_with_our_client():
    async with connect(NOWHERE["endpoint_url"]) as db:
        await db.call("Scan", {"TableName": "other"})


def calling(*functions):
    return lambda sim: sim.together(*functions)


@pytest.mark.slow
@pytest.mark.parametrize("expected", [KeyError, LookupError, "KeyError"])
def test_every_caller_may_raise_an_expected_error(expected):
    passes(calling(mistaken, mistaken), expects=[expected], runs=4)


@pytest.mark.parametrize("expected", ["ResourceNotFoundException", OF_ANOTHER_SESSION])
@pytest.mark.parametrize("function", [scan, scan_quietly, scan_with_our_client])
def test_an_expected_code_may_be_raised_or_caught(function, expected):
    passes(calling(function), expects=[expected], runs=1)


@pytest.mark.slow
def test_other_errors_still_fail():
    fails(calling(mistaken, lambda: 1 / 0), ZeroDivisionError, expects=[KeyError])
    fails(calling(scan_quietly), SimulationStopped, expects=["ValidationException", ClientError])


def test_an_assertion_fails_whatever_is_expected():
    def check():
        assert table.scan()["Items"]

    fails(calling(check), expects=[Exception])


def test_the_failure_of_an_empty_test_shows_the_option():
    def test(sim):
        assert sim.together(mistaken)[0].error

    assert "pass expects=[KeyError] to simulate" in fails(test, KeyError)


@pytest.mark.parametrize("expects", [KeyError, "KeyError", None, [KeyError()], [int], [""], [AssertionError]])
def test_a_wrong_value_is_refused(expects):
    with pytest.raises(ValueError, match=r"^expects of simulate"):
        simulate(expects=expects)
