"""A service's exports and a module's label add to what a function finds, and replace nothing."""

import re

import pytest

from templates.declaring import Project
from templates.test_exports import IMPORT, STREAM, exporting
from trinamo.cli.serve.initial import read_init
from trinamo.templates import Given
from trinamo.templates.handlers.settings import _variables
from trinamo.templates.initial_data import read_initial

CONSUMER = """
resource "aws_lambda_function" "LABEL" { function_name = "of-LABEL" }
resource "aws_lambda_event_source_mapping" "it" {
  function_name = aws_lambda_function.LABEL.arn
  event_source_arn = aws_dynamodb_table.it.stream_arn
  starting_position = "LATEST"
}
resource "aws_dynamodb_table" "it" {
  name = "LABEL"
  stream_enabled = true
  stream_view_type = "KEYS_ONLY"
  KEYS
}
"""


@pytest.mark.parametrize(("label", "table", "idle"), [("audit", "audit", "this"), ("other", "this", "other")])
def test_a_modules_label_counts_only_if_no_function_has_that_name(tmp_path, label, table, idle):
    files = {
        "main.tf": CONSUMER.replace("LABEL", label) + 'module "audit" { source = "./inner" }',
        "inner/main.tf": CONSUMER.replace("LABEL", "this"),
    }
    Project(tmp_path, files)
    initial, started = read_init([tmp_path], [], ["audit=http://127.0.0.1:0"], [], shared=True)
    assert [each.table for each in started] == [table]
    assert re.findall(r"receives changes from (\w+) only with", "".join(initial.notes)) == [idle]


def test_the_shell_overrides_a_variable_from_a_services_export(tmp_path, monkeypatch):
    function = {
        "handler": "app.handler",
        "environment": {"SET_API": IMPORT, "UNSET_API": IMPORT},
        "events": [{"stream": {"type": "dynamodb", "arn": STREAM}}],
    }
    service = {"service": "shop", "provider": {"name": "aws"}}
    files = {
        "a/serverless.json": service | {"resources": exporting("deployed", "loans")},
        "b/serverless.json": service
        | {"functions": {"audit": function}, "resources": {"Resources": exporting("")["Resources"]}},
    }
    Project(tmp_path, files)
    monkeypatch.setenv("SET_API", "local")
    initial = read_initial([tmp_path / name for name in files], Given({}, {}, wants_triggers=True))
    [(trigger, _)] = initial.triggers
    found = dict(_variables("audit", trigger.function(), trigger.source, set(), []))
    assert found == {"SET_API": "local", "UNSET_API": "deployed"}
