"""A configuration of the Serverless Framework gives the tables that `serverless deploy` would create."""

import subprocess
import sys

import pytest

from templates.declaring import Project, resource, triggers_of
from trinamo.base.env_files import parse_env_file

SERVICE = {"service": "library", "provider": {"name": "aws"}}


def service(name, **members):
    return {**SERVICE, "resources": {"Resources": {"Books": resource(name)}}, **members}


@pytest.mark.parametrize(
    ("name", "members", "parameters", "expected"),
    [
        ("b-${self:provider.stage}", {}, {}, "b-dev"),
        ("b-${self:provider.stage}", {}, {"stage": "qa"}, "b-qa"),
        ("b-${opt:stage, self:provider.stage}", {}, {}, "b-dev"),
        ("b-${sls:stage}", {"provider": {"stage": "${opt:stage}"}}, {}, "b-dev"),
        ("b-${opt:stage}", {"provider": {"stage": "live"}}, {}, "b-live"),
        ("b-${aws:region}-${aws:accountId}", {}, {}, "b-us-east-1-000000000000"),
        ("b-#{AWS::Region}", {}, {}, "b-us-east-1"),
        ("${self:service}-${self:service.name}", {"service": {"name": "shelf"}}, {}, "shelf-shelf"),
        ({"Fn::Sub": "${AWS::StackName}-${self:service}"}, {}, {}, "library-dev-library"),
        ("${param:name}", {"params": {"default": {"name": "any"}, "qa": {"name": "own"}}}, {}, "any"),
        (
            "${param:name}",
            {"params": {"default": {"name": "any"}, "qa": {"name": "own"}}},
            {"stage": "qa"},
            "own",
        ),
        ("${param:name}", {"stages": {"default": {"params": {"name": "any"}}}}, {}, "any"),
        ("${self:custom.${sls:stage}.1}", {"custom": {"dev": ["one", "two"]}}, {}, "two"),
        (
            "${self:custom.no, self:custom.a.b}",
            {"custom": {"a": "${self:custom.c}", "c": {"b": "deep"}}},
            {},
            "deep",
        ),
        ("${self:service, '${ssm:/unused}'}", {}, {}, "library"),
        ("${env:NAME, 'b-${sls:stage}'}", {}, {}, "b-dev"),
        ("${ssm:/library/name}", {}, {"/library/name": "given"}, "given"),
        ("${file(./config/${sls:stage}.json):names.books}", {}, {}, "library-books"),
        ("${file(absent.yml):name, 'other'}", {}, {}, "other"),
    ],
)
def test_variables_compute_a_name(name, members, parameters, expected, tmp_path):
    files = {
        "serverless.yml": service(name, **members),
        "config/dev.json": {"names": {"books": "${self:service}-books"}},
    }
    assert Project(tmp_path, files).names(**parameters) == [expected]


def test_what_no_table_needs_is_not_evaluated(tmp_path):
    configuration = service("books", custom={"secret": "${ssm:/secret}", "loop": "${self:custom.loop}"})
    configuration["resources"]["Resources"]["Queue"] = {
        "Type": "AWS::SQS::Queue",
        "Properties": {"QueueName": "${cf:a.b}"},
    }
    initial = Project(tmp_path, {"serverless.yml": configuration}).read()
    assert (len(initial.tables), initial.notes) == (1, [])


@pytest.mark.slow
@pytest.mark.parametrize(
    "resources",
    [
        "${file(all.yml)}",
        ["${file(all.yml)}", {"Outputs": {}}],
        {"Resources": "${file(all.yml):Resources}"},
        {"Resources": {"Books": "${file(all.yml):Resources.Books}"}},
    ],
)
@pytest.mark.parametrize("path", ["serverless.yml", "."])
def test_resources_may_be_in_other_files(resources, path, tmp_path):
    files = {
        "serverless.yml": {**SERVICE, "resources": resources},
        "all.yml": {"Resources": {"Books": resource("${self:service}-books")}},
    }
    assert Project(tmp_path, files).names(path) == ["library-books"]


def test_the_parts_of_the_resources_are_one_template_and_a_missing_part_is_named(tmp_path):
    conditions = {"Conditions": {"IsDev": {"Fn::Equals": ["${sls:stage}", "dev"]}}}
    parts = [
        conditions,
        "${file(absent.yml)}",
        {"Resources": {"Books": {**resource("books"), "Condition": "IsDev"}}},
    ]
    initial = Project(tmp_path, {"serverless.yml": {**SERVICE, "resources": parts}}).read()
    assert [table.name for table in initial.tables] == ["books"]
    assert "${file(absent.yml)} has no value here" in initial.notes[0]


def test_an_error_in_an_included_file_names_that_file(tmp_path):
    part = (
        "Resources:\n  Books:\n    Type: AWS::DynamoDB::Table\n    Properties:\n      TableName: ${env:NAME}"
    )
    project = Project(
        tmp_path, {"serverless.yml": {**SERVICE, "resources": ["${file(part.yml)}"]}, "part.yml": part}
    )
    assert project.refusal().startswith("part.yml:5: ${env:NAME} has no value here")


def test_the_environment_overrides_a_default_as_in_the_framework(tmp_path):
    files = {
        "serverless.yml": service("${env:ONE}-${env:TWO}-${env:THREE, 'c'}"),
        ".env": "ONE=x\nTWO='b' \n",
    }
    initial = Project(tmp_path, files).read(environment={"ONE": "a", "THREE": "x"})
    assert initial.tables[0].name == "a-b-x"
    assert not initial.notes


@pytest.mark.parametrize(
    ("members", "expected"),
    [({"useDotenv": True}, "file"), ({"frameworkVersion": "^4.1"}, "file"), ({}, "default")],
)
def test_a_dotenv_file_overrides_a_default_if_the_framework_loads_it(tmp_path, members, expected):
    files = {"serverless.yml": service("${env:NAME, 'default'}", **members), ".env": "NAME=file\n"}
    initial = Project(tmp_path, files).read()
    assert initial.tables[0].name == expected
    assert any("not NAME of the file .env" in each for each in initial.notes) == (expected == "default")


def test_stream_events_are_triggers(tmp_path):
    stream = {
        "type": "dynamodb",
        "arn": {"Fn::GetAtt": ["Books", "StreamArn"]},
        "batchWindow": "${self:custom.window}",
        "functionResponseType": "ReportBatchItemFailures",
        "filterPatterns": [{"eventName": ["REMOVE"]}],
    }
    functions = {
        "count": {
            "events": [{"http": "GET /"}, {"stream": stream}, {"stream": "arn:aws:kinesis:x:1:stream/s"}]
        }
    }
    initial = Project(
        tmp_path, {"serverless.yml": service("books", functions=functions, custom={"window": 2})}
    ).read()
    settings = {
        "BatchSize": 10,
        "StartingPosition": "TRIM_HORIZON",
        "MaximumBatchingWindowInSeconds": 2,
        "FunctionResponseTypes": ["ReportBatchItemFailures"],
        "FilterCriteria": {"Filters": [{"Pattern": '{"eventName":["REMOVE"]}'}]},
    }
    assert triggers_of(initial) == [("books", ("count",), settings)]


def test_the_parameter_region_is_in_the_names_of_all_regions(tmp_path):
    initial = Project(tmp_path, {"serverless.yml": service("b-${aws:region}")}).read(region="eu-north-1")
    assert [(each.name, each.region) for each in initial.tables] == [
        ("b-eu-north-1", "eu-north-1"),
        ("b-eu-north-1", None),
    ]


V3, V4 = {"frameworkVersion": "3", "useDotenv": True}, {"frameworkVersion": "4"}
ENV_FILES = {
    ".env": "A=base\nB=base\nSTAGE=qa\n",
    ".env.dev": "A=dev\n",
    ".env.qa": "A=qa\n",
    "shared/.env.dev": "A=shared\nC=shared\n",
    "more.env": "C=more\n",
}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("members", "environment", "expected"),
    [
        (V3, {}, "dev-dev-b-c"),
        (V3 | {"provider": {"stage": "live"}}, {}, "live-base-base-c"),
        (V3 | {"provider": {"stage": "${opt:stage, 'qa'}"}}, {}, "qa-qa-b-c"),
        (V4 | {"provider": {"stage": "${env:STAGE, 'dev'}"}}, {"STAGE": "qa"}, "qa-qa-base-c"),
        (V4 | {"provider": {"stage": "${env:STAGE, 'dev'}"}}, {}, "dev-dev-base-c"),
        (V4 | {"provider": {"stage": "${env:STAGE}"}}, {}, "qa-qa-base-c"),
        (V4 | {"useDotenv": False}, {}, "dev-a-b-c"),
        (V4 | {"useDotenv": "shared"}, {}, "dev-dev-base-shared"),
        (V4 | {"useDotenv": ["missing", "more.env", "shared"]}, {"A": "own"}, "dev-own-base-more"),
        ({"useDotenv": True}, {}, "dev-dev-base-c"),
    ],
)
def test_the_stage_and_the_version_choose_the_env_files(tmp_path, members, environment, expected):
    name = "${sls:stage}-${env:A, 'a'}-${env:B, 'b'}-${env:C, 'c'}"
    project = Project(tmp_path, {"serverless.yml": service(name, **members), **ENV_FILES})
    assert project.read(environment=environment).tables[0].name == expected


@pytest.mark.parametrize(
    "text",
    [
        'export NAME="books" # not "films"',
        "NAME=books#comment",
        "NAME: books",
        "NAME=${NAME:-books}",
        "NAME=`books`",
        'NAME=books\nKEY="one\nNAME=films\n"',
        "B=b\nO=o\nNAME=$B${O}${UNSET:-${O}k}s",
    ],
)
def test_an_env_file_has_the_syntax_of_node(tmp_path, text):
    assert Project(tmp_path, {"serverless.yml": service("${env:NAME}", **V3), ".env": text}).names() == [
        "books"
    ]


def test_mistakes_in_an_env_file_are_named(tmp_path):
    files = {"serverless.yml": service("${env:NAME}", **V3)}
    notes = Project(tmp_path, files | {".env": "NAME=books\n\nset OTHER=1\n"}).read().notes
    assert notes == [".env:3: this is not NAME=VALUE; this line is left out"]


@pytest.mark.slow
def test_an_env_file_is_read_in_a_project_with_its_own_dotenv_module(tmp_path):
    """django-dotenv installs such a module."""
    (tmp_path / "dotenv.py").touch()
    program = "from trinamo.base.env_files import parse_env_file; assert parse_env_file('A=1').variables"
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True)


@pytest.mark.parametrize(
    ("text", "variables", "invalid_lines"),
    [
        ("A=\r\nB = two words \r\n# C=3\r\n", {"A": "", "B": "two words"}, []),
        ("A=\"1\\n#2\"\nB='1\\n'", {"A": "1\n#2", "B": "1\\n"}, []),
        ("A=`1\nB=2`\n?\nC", {"A": "1\nB=2"}, [3]),
        ('A="open\nB="2"', {"A": '"open', "B": "2"}, []),
        ('A="1\nkey: 2"', {"A": "1\nkey: 2"}, []),
    ],
)
def test_quotes_and_line_ends_in_an_env_file(text, variables, invalid_lines):
    assert parse_env_file(text) == (variables, invalid_lines)
