"""Auto scaling in templates."""

import pytest

from dynamodb.support.scaling import creation, named, policy
from dynamodb.support.server import serving
from templates.declaring import Project
from trinamo.testing import cluster, cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster

REGISTER, PUT_POLICY = (
    f"application-autoscaling:{name}" for name in ("RegisterScalableTarget", "PutScalingPolicy")
)


@pytest.fixture(autouse=True)
def _no_region(monkeypatch):
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)


def scalable(kind, **properties):
    return {"Type": f"AWS::ApplicationAutoScaling::{kind}", "Properties": properties}


def template(**changes):
    action = {
        "ScheduledActionName": "morning",
        "Schedule": "cron(0 8 * * ? *)",
        "StartTime": "2099-01-01T00:00:00Z",
        "ScalableTargetAction": {"MinCapacity": "20"},
    }
    target = named("books") | {
        "ResourceId": {"Fn::Sub": "table/${Books}"},
        "MinCapacity": "7",
        "MaxCapacity": 50,
    }
    tracking = {name: value for name, value in policy("books", percent="50").items() if name not in target}
    resources = {
        "Policy": scalable("ScalingPolicy", **tracking, ScalingTargetId={"Ref": "Target"}),
        "Target": scalable("ScalableTarget", **target | changes, ScheduledActions=[action]),
        "Service": scalable("ScalableTarget", ServiceNamespace="ecs", ResourceId={"Fn::ImportValue": "x"}),
        "Books": {"Type": "AWS::DynamoDB::Table", "Properties": creation("books")},
    }
    return {"Resources": resources}


async def test_a_template_gives_targets_policies_and_schedules(capsys):
    async with cluster(nodes=1) as running:
        await running.load(template())

        async def described(what):
            return (await running.request(f"application-autoscaling:Describe{what}", named("books")))[what]

        [tracking], [action] = await described("ScalingPolicies"), await described("ScheduledActions")
        assert tracking["TargetTrackingScalingPolicyConfiguration"]["TargetValue"] == 50
        assert (action["ScalableTargetAction"], action["StartTime"]) == ({"MinCapacity": 20}, 4070908800)
        table = (await running.request("DescribeTable", {"TableName": "books"}))["Table"]
        assert table["ProvisionedThroughput"]["WriteCapacityUnits"] == 7
    assert capsys.readouterr().err == ""


@pytest.mark.slow
def test_a_running_server_gets_the_auto_scaling_unless_another_engine_is_behind_it(tmp_path):
    def minimums(server):
        found = server.request(
            "application-autoscaling:DescribeScalableTargets", {"ServiceNamespace": "dynamodb"}
        )
        return [each["MinCapacity"] for each in found["ScalableTargets"]]

    path = Project(tmp_path, {"template.json": template()}).main
    with cluster_in_thread(nodes=1) as engine:
        with RunningCluster(engine.url, None, "us-east-1") as running:
            running.load(path)
            assert minimums(running) == [7]
        assert minimums(engine) == []
        with serving("--upstream", engine.url, "--init", str(path)) as front:
            assert "the server does not support auto scaling" in front.complaints()
        assert (engine.request("ListTables", {})["TableNames"], minimums(engine)) == (["books"], [])


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ({"MinCapacity": 99}, "cannot be less than minimum"),
        ({"MinCapacity": "few"}, "'few' is not a valid MinCapacity"),
        ({"MaxCapacity": {"Fn::ImportValue": "limit"}}, "only known on AWS"),
        ({"ResourceId": "table/other"}, "table other, which is not declared"),
        ({"ResourceId": ["table"]}, "SerializationException: Unrecognized collection type"),
    ],
)
def test_a_table_is_created_without_auto_scaling_that_would_be_refused(tmp_path, change, reason):
    initial = Project(tmp_path, {"template.json": template(**change)}).read()
    assert [table.updates for table in initial.tables] == [[]]
    assert any(reason in note and note.endswith("left out") for note in initial.notes), initial.notes


TERRAFORM = """
resource "aws_dynamodb_table" "books" {
  name = "books"
  hash_key = "isbn"
  attribute {
    name = "isbn"
    type = "S"
  }
}
resource "aws_appautoscaling_policy" "writes" {
  name = "tracking"
  policy_type = "TargetTrackingScaling"
  resource_id = aws_appautoscaling_target.writes.id
  scalable_dimension = aws_appautoscaling_target.writes.scalable_dimension
  service_namespace = aws_appautoscaling_target.writes.service_namespace
  target_tracking_scaling_policy_configuration {
    target_value = 50
    predefined_metric_specification {
      predefined_metric_type = "DynamoDBWriteCapacityUtilization"
    }
  }
}
resource "aws_appautoscaling_target" "writes" {
  min_capacity = 2
  max_capacity = 9
  resource_id = "table/${aws_dynamodb_table.books.name}"
  scalable_dimension = "dynamodb:table:WriteCapacityUnits"
  service_namespace = "dynamodb"
  tags = { team = 7 }
}
module "loans" {
  source = "terraform-aws-modules/dynamodb-table/aws"
  name = "loans"
  hash_key = "id"
  attributes = [{ name = "id", type = "S" }]
  billing_mode = "PROVISIONED"
  read_capacity = 3
  write_capacity = 3
  autoscaling_enabled = true
  autoscaling_read = { max_capacity = 30 }
}
"""


def test_terraform_gives_targets_before_their_policies(tmp_path):
    initial = Project(tmp_path, {"main.tf": TERRAFORM}).read()
    books, loans = initial.tables
    assert initial.notes == []
    assert books.updates == [
        (REGISTER, named("books") | {"MinCapacity": 2, "MaxCapacity": 9, "Tags": {"team": "7"}}),
        (PUT_POLICY, policy("books")),
    ]
    name = {"PolicyName": "DynamoDBReadCapacityUtilization:table/loans"}
    assert loans.updates == [
        (REGISTER, named("loans", None, "Read") | {"MinCapacity": 3, "MaxCapacity": 30}),
        (PUT_POLICY, policy("loans", None, "Read", 70) | name),
    ]
