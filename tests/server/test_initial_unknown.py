"""What `--update-tables` must not do: remove an unknown setting, hide a failing deployment, or advise a lossy deletion."""

from copy import deepcopy

import pytest

from dynamodb.support.backing_up import database, keys
from server.test_initial_changes import (
    AP,
    EU,
    TTL,
    US,
    gsis,
    include,
    index,
    policy,
    recovery,
    replicas,
    scaled,
    starts,
    stream,
    tags,
    template,
)
from templates.declaring import Project
from templates.test_plans import LATER, VALUES, plan
from trinamo.server.calls import call
from trinamo.server.init.loader import InitialLoader
from trinamo.server.init.review import Review

X = {"Ref": "x"}
KEEPS = " keeps the settings whose declared values are unknown: "


async def update(db, project, **parameters):
    told, cluster = [], db.cluster
    review = Review("http://127.0.0.1:1", cluster.wall_clock.now, updates=True, tell=told.extend)
    await InitialLoader(cluster.handle, cluster.clock, US, review=review).load(
        project.read(**parameters).tables
    )
    return told


def stack(**properties):
    return {"stack.json": template(**properties) | {"Parameters": {"x": {"Type": "String"}}}}


def service(**properties):
    return {"serverless.yml": {"service": "shop", "resources": template(**properties)}}


def module(arguments="", others=""):
    table = f'resource "aws_dynamodb_table" "it" {{\nname = "tab"\nKEYS\n{arguments}\n}}'
    return {"main.tf": f'variable "x" {{}}\n{table}\n{others}\n'}


def addition(kind, arguments):
    return module(others=f'resource "aws_dynamodb_{kind}" "it" {{\n{arguments}\n}}')


LIMITED = {"ReadOnDemandThroughputSettings": {"MaxReadRequestUnits": X}}
UNKNOWN = [
    (stack(DeletionProtectionEnabled=X), "true", "deletion protection"),
    (stack(**recovery(RecoveryPeriodInDays=X)), "7", "PITR"),
    (stack(TableClass=X), "STANDARD_INFREQUENT_ACCESS", "the table class"),
    (stack(SSESpecification={"SSEEnabled": True, "KMSMasterKeyId": X}), "alias/own", "the KMS key"),
    (stack(Tags=[{"Key": X, "Value": "a"}]), "team", "the tag team"),
    (stack(**stream("KEYS_ONLY", **tags(team=X))), "a", "the tag team of the stream"),
    (stack(ResourcePolicy=policy(X)), "dynamodb:Scan", "the resource policy"),
    (stack(**scaled(X)), "40", "the auto scaling for reads"),
    (stack(**replicas(US, {"Region": X})), EU, f"the replica in {EU}"),
    (stack(**replicas({"Region": X, **tags(team="a")})), US, "the tag team"),
    (stack(**replicas(US, {"Region": EU, "DeletionProtectionEnabled": X})), "true", "deletion protection"),
    (stack(**replicas({"Region": US, **LIMITED})), "50", "the on-demand limit"),
    (service(DeletionProtectionEnabled="${env:x}"), "true", "deletion protection"),
    (service(DeletionProtectionEnabled="${ssm:x, false}"), "true", "deletion protection"),
    (module("deletion_protection_enabled = var.x"), "true", "deletion protection"),
    (module("tags = { team = var.x }"), "a", "the tag team"),
    (module(others='provider "aws" {\ndefault_tags { tags = { team = var.x } }\n}'), "a", "the tag team"),
    (module("replica { region_name = var.x }"), EU, f"the replica in {EU}"),
    (addition("contributor_insights", "table_name = var.x"), "tab", "Contributor Insights"),
]


@pytest.mark.slow
@pytest.mark.parametrize(("files", "value", "subject"), UNKNOWN)
async def test_a_forgotten_parameter_changes_nothing(autojump_clock, tmp_path, files, value, subject):
    project = Project(tmp_path, files)
    async with database() as db:
        await update(db, project, x=value)
        assert [line.partition(KEEPS)[2] for line in await update(db, project)] == [subject]
        assert await update(db, project, x=value) == []


async def test_other_tags_and_other_tables_are_still_updated(autojump_clock, tmp_path):
    def project(first, second):
        other = template(TableName="other", **second)["Resources"]["Tab"]
        return Project(tmp_path, stack(others={"Other": other}, **first))

    async with database() as db:
        await update(db, project(tags(team="a", old="b"), tags(team="a")))
        assert sorted(await update(db, project(tags(team=X), {}))) == [
            f"table other in {US}: removing the tag team",
            f"table tab in {US}{KEEPS}the tag team",
            f"table tab in {US}: removing the tag old",
        ]


async def test_a_description_does_not_remove_what_it_cannot_contain(autojump_clock, tmp_path):
    async with database() as db:
        await update(db, Project(tmp_path, stack(**TTL, **tags(team="a"))))
        described = await call(db.cluster.handle, "DescribeTable", {"TableName": "tab"}, ("0" * 12, US))
        told = await update(db, Project(tmp_path, {"tab.json": described}))
        assert told == [f"table tab in {US}{KEEPS}TTL, the tag team"]


async def test_a_plan_keeps_and_names_dynamic_blocks_and_default_tags(autojump_clock, tmp_path):
    values = VALUES | {"server_side_encryption": [{"enabled": True}]}
    applied = deepcopy(values) | {
        "tags_all": {"team": "a"},
        "ttl": [{"enabled": True, "attribute_name": "t"}],
    }
    applied["server_side_encryption"][0]["kms_key_arn"] = "alias/own"
    tree = plan({}, {"server_side_encryption": [{"kms_key_arn": True}]}, values)
    tree["configuration"]["provider_config"] = {"aws": {"expressions": {"default_tags": [{"tags": LATER}]}}}
    project = Project(tmp_path, {"plan.json": tree})
    assert [note.partition("; ")[2] for note in project.read().notes] == [
        "default_tags of table books is left out",
        "server_side_encryption.kms_key_arn of table books is left out",
    ]
    async with database() as db:
        await update(db, Project(tmp_path, {"applied.json": plan({}, {}, applied)}))
        assert await update(db, project) == [f"table books in {US}{KEEPS}TTL, the KMS key, the tag team"]


A, B = index("by-a", "a"), index("by-b", "b")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("before", "after", "reason"),
    [
        ({}, gsis(A), None),
        ({}, gsis(A, B), "one at a time: by-a, by-b"),
        (gsis(A), gsis(B), "one at a time: by-a, by-b"),
        (gsis(A), gsis(index("by-a", "a", projection=include("x"))), "GSI by-a cannot change"),
        (TTL, {"TimeToLiveSpecification": {"AttributeName": "other", "Enabled": True}}, "TTL disabled first"),
        (replicas(US), replicas(US, EU, AP), "only one replica"),
        ({}, {"KeySchema": keys("a")}, "change the TableName"),
        ({"TableName": None}, {"TableName": None, "KeySchema": keys("a")}, None),
    ],
)
async def test_a_change_that_cloudformation_rejects_is_named(autojump_clock, before, after, reason):
    async with starts() as server:
        await server.start(before)
        for updates in False, True:
            await server.start(after, update=updates)
            lines = [line for line in server.told if "CloudFormation" in line]
            assert [reason in line for line in lines] == ([True] if reason else [])


@pytest.mark.slow
async def test_other_formats_have_no_limit_of_one_gsi(autojump_clock, tmp_path):
    async with database() as db:
        for properties in {}, gsis(A, B):
            request = template(**properties)["Resources"]["Tab"]["Properties"]
            told = await update(db, Project(tmp_path, {"tab.json": request}))
        assert told == [f"table tab in {US}: adding the GSI {name}" for name in ("by-a", "by-b")]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("attributes", "problem"),
    [
        ({"a": {"N": "2"}}, None),
        ({}, "Missing the key a"),
        ({"a": {"S": "2"}}, "Type mismatch for key a"),
        ({"a": {"N": "2"}, "b": {"S": ""}}, "IndexName: by-b"),
        ({"a": {"N": "1.0"}}, "overwrite another item"),
    ],
)
async def test_a_deletion_is_advised_only_if_all_items_fit(autojump_clock, attributes, problem):
    async with starts() as server:
        await server.start({})
        for item in {"pk": {"S": "one"}, "a": {"N": "1"}}, {"pk": {"S": "two"}, **attributes}:
            await call(
                server.db.cluster.handle, "PutItem", {"TableName": "tab", "Item": item}, ("0" * 12, US)
            )
        await server.start({"KeySchema": keys("a"), "numbers": ["a"], **gsis(B)})
        assert any("table delete" in line for line in server.told) == (problem is None)
        assert [problem in line for line in server.told if "1 of 2 items" in line] == (
            [True] if problem else []
        )


async def test_a_guess_is_unknown_in_every_setting_that_uses_it(autojump_clock, tmp_path):
    shared = "${self:custom.isLive}"
    files = service(
        DeletionProtectionEnabled=shared,
        PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": shared},
    )
    files["serverless.yml"]["custom"] = {"isLive": "${ssm:x, false}"}
    project = Project(tmp_path, files)
    async with database() as db:
        await update(db, project, x="true")
        [line] = await update(db, project)
        assert set(line.partition(KEEPS)[2].split(", ")) == {"deletion protection", "PITR"}
