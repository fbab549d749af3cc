"""Other stacks import the exports of a Serverless service."""

import pytest

from templates.declaring import Project, resource, triggers_of
from templates.test_exports import COPY, COUNTER, IMPORT, STREAM, exporting
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial


def read(directory, value, *others):
    stack = exporting(value)
    resources = [stack, {"Outputs": "${file(missing.yml)}"}]
    files = {"serverless.json": {"service": "shop", "provider": {"name": "aws"}, "resources": resources}}
    files |= {f"{number}.json": each for number, each in enumerate(others)}
    Project(directory, files)
    return read_initial([directory / name for name in files], Given({}, {}, wants_triggers=True))


def test_a_function_reads_the_stream_of_a_service(tmp_path):
    initial = read(tmp_path, STREAM, COUNTER)
    assert [(table, names) for table, names, _ in triggers_of(initial)] == [("books", ("count",))]
    assert initial.notes == [f"{tmp_path / '0.json'} declares no table"]


@pytest.mark.parametrize("value", ["${ssm:/key}", "${env:KEY, ''}", "${env:KEY, 'not a key'}"])
def test_an_export_that_only_the_deployment_knows_stops_no_table(tmp_path, value):
    encryption = {"SSEEnabled": True, "SSEType": "KMS", "KMSMasterKeyId": IMPORT}
    initial = read(tmp_path, value, {"Resources": {"Loans": resource("loans", SSESpecification=encryption)}})
    assert [table.name for table in initial.tables] == ["books", "loans"]


def test_a_template_may_stand_in_for_the_export(tmp_path):
    initial = read(tmp_path, "${sls:stage}", exporting("local", "loans"), COPY)
    assert [table.name for table in initial.tables] == ["books", "loans", "local-copy"]
