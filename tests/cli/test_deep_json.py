"""Deeply nested JSON gets one line at each boundary."""

import pytest

from cli.admin.test_fault import error_of
from dynamodb.support.server import serving
from gateway.http.test_control import HERE, TYPE, change
from trinamo.base.nesting import DEPTH_MAX, TooDeep, load_json
from trinamo.bugs.findings.baseline import Baseline
from trinamo.permissions.policies import BadPolicy, read_policy
from trinamo.server.triggers.triggers import read_trigger
from trinamo.triggers import BadMapping


def nested(levels):
    return (
        '{"a":' * (levels // 2)
        + "[" * (levels - levels // 2)
        + "]" * (levels - levels // 2)
        + "}" * (levels // 2)
    )


def test_the_limit_is_exact():
    assert load_json(nested(DEPTH_MAX))
    with pytest.raises(TooDeep, match=r"^arrays and objects may be nested only 200 levels deep$"):
        load_json(nested(DEPTH_MAX + 1))


async def test_a_control_request_is_refused_before_its_route_runs():
    response = await change(HERE, TYPE, body=nested(900).encode())
    assert response.status == 400
    assert "200 levels" in response.json["error"]


@pytest.mark.parametrize("levels", [900, 20_000])
def test_a_baseline_is_refused(levels):
    with pytest.raises(ValueError, match="not a baseline"):
        Baseline.parse(nested(levels))


def test_a_policy_is_refused():
    with pytest.raises(BadPolicy, match="200 levels"):
        read_policy(f'{{"Statement": [], "Version": {nested(1000)}}}')


def test_a_file_of_triggers_is_refused(tmp_path):
    path = tmp_path / "triggers.json"
    path.write_text(
        f'{{"Table": "a", "Function": "http://localhost", "BatchSize": {nested(1000)}}}', encoding="utf-8"
    )
    with pytest.raises(BadMapping, match="200 levels"):
        read_trigger(str(path))


@pytest.mark.slow
def test_a_key_of_a_command_is_refused():
    with serving() as server:
        for command in ("split", "orders"), ("fault", "throttle"):
            for levels in 900, 20_000:
                [line] = error_of(*command, "--key", nested(levels), "--url", server.url).stderr.splitlines()
                assert "key" in line
