"""What CreateTable does not set also survives a copy, a restore or an export, or a warning names it."""

import json
import shlex
import sys

import pytest

from cli.calls import output_of
from cli.every_setting import TABLES
from cli.test_every_setting import AWAY, call, warnings_of
from server.runs import table
from trinamo.cli.main import run

pytestmark = pytest.mark.slow

TAGS = [{"Key": "reader", "Value": "billing"}]


def stream_of(server):
    return call(server, "DescribeTable", TableName="books")["Table"]["LatestStreamArn"]


def denial(arn):
    return {
        "Version": "2012-10-17",
        "Statement": [{"Effect": "Deny", "Principal": "*", "Action": "dynamodb:GetRecords", "Resource": arn}],
    }


@pytest.fixture
def server(cluster):
    call(cluster, "CreateTable", **TABLES[0] | {"WarmThroughput": None})
    arn = stream_of(cluster)
    call(cluster, "TagResource", ResourceArn=arn, Tags=TAGS)
    call(cluster, "PutResourcePolicy", ResourceArn=arn, Policy=json.dumps(denial(arn)))
    return cluster


def test_a_restore_moves_the_policy_and_tags_to_the_new_stream(server):
    output_of("restore", *output_of("snapshot"))
    arn = stream_of(server)
    assert call(server, "ListTagsOfResource", ResourceArn=arn)["Tags"] == TAGS
    assert json.loads(call(server, "GetResourcePolicy", ResourceArn=arn)["Policy"]) == denial(arn)


def test_copy_names_the_settings_of_an_index_and_a_stream(server):
    index = {"TableName": "books", "IndexName": "by-shelf"}
    call(server, "UpdateContributorInsights", **index, ContributorInsightsAction="ENABLE")
    told = warnings_of("copy", server.url, server.url, "--target-region", AWAY)
    for words in "Contributor Insights", "warm throughput", "stream's resource policy", "stream's tags":
        assert words in told


@pytest.mark.parametrize(
    "words",
    [
        "a.csv --empty-strings",
        "a.csv --empty-strings --raw --escape-formulas",
        "a.csv --empty-strings --delimiter '#'",
        "a.txt --format csv --empty-strings --delimiter '\t'",
        "a.jsonl --plain",
    ],
)
def test_the_flags_that_an_export_prints_import_the_same_items(cluster, words, tmp_path, monkeypatch, capsys):
    item = {"pk": {"S": "a"}, "remark": {"S": ""}, "pages": {"N": "12"}}
    for name in "first", "second":
        call(cluster, "CreateTable", **table(name))
    call(cluster, "PutItem", TableName="first", Item=item)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert run(["export", "first", *shlex.split(words)]) == 0
    flags = shlex.split(capsys.readouterr().out.partition("to import it again:")[2])
    output_of("import", "second", words.split()[0], *flags)
    assert call(cluster, "Scan", TableName="second")["Items"] == [item]
