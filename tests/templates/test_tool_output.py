"""What CDK, Amplify and NoSQL Workbench write beside their tables."""

import json
from functools import partial
from types import SimpleNamespace

import boto3
import pytest
import trio

from cli.calls import run_in_process
from templates.declaring import KEYED, Project, resource
from trinamo.cli.serve.initial import read_init
from trinamo.gateway.http.keyring import AccountSecret
from trinamo.server.config import Config
from trinamo.server.control.live_cluster import everywhere
from trinamo.server.init.loader import InitialLoader
from trinamo.server.remote import Remote
from trinamo.server.service.cluster import Cluster
from trinamo.server.triggers.routes import trigger_routes
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.templates.policy_files import describe_principal
from trinamo.testing import cluster_in_thread
from trinamo.testing.in_process import serving
from upstream.relay import relayed

ACCOUNT = "210987654321"
MAPPING = {
    "FunctionName": {"Ref": "LoansCount0A1B2C3D"},
    "EventSourceArn": {"Fn::GetAtt": ["Books", "StreamArn"]},
    "StartingPosition": "LATEST",
}
RESOURCES = {
    "Books": resource("books", StreamSpecification={"StreamViewType": "KEYS_ONLY"}),
    "LoansCount0A1B2C3D": {
        "Type": "AWS::Lambda::Function",
        "Metadata": {"aws:cdk:path": "App/Loans/Count/Resource"},
    },
    "Mapping": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": MAPPING},
}
STACK = {"environment": f"aws://{ACCOUNT}/eu-west-3", "properties": {"templateFile": "App.template.json"}}
ASSEMBLY = {
    "cdk.out/manifest.json": {"artifacts": {"App": STACK}},
    "cdk.out/App.template.json": {"Resources": RESOURCES},
    "cdk.out/Ancient.template.json": {"Resources": {"Books": resource("books"), "Maps": resource("maps")}},
    "cdk.out/assembly-Gone/Old.template.json": {"Resources": {"Old": resource("old")}},
}


@pytest.mark.parametrize("path", ["cdk.out", "."])
def test_templates_that_the_manifest_does_not_list_are_named_and_not_read(path, tmp_path):
    initial = Project(tmp_path, ASSEMBLY).read(path)
    assert {(table.name, "StreamSpecification" in table.creation) for table in initial.tables} == {
        ("books", True)
    }
    [note] = initial.notes
    assert "Ancient.template.json, " in note
    assert "assembly-Gone/Old.template.json are left out: not in manifest.json" in note


@pytest.mark.slow
def test_a_table_is_also_in_the_account_of_its_stack_and_like_reads_the_assembly(tmp_path):
    Project(tmp_path, ASSEMBLY)
    with cluster_in_thread(nodes=1) as cluster:
        cluster.load(tmp_path / "cdk.out")
        like = ("table", "create", "--endpoint", cluster.url, "--like", str(tmp_path / "cdk.out"))
        assert run_in_process(*like, "--name", "copy").status == 0
        found = {}
        for key, region in ((ACCOUNT, "eu-west-3"), (ACCOUNT, "us-east-1"), ("a", "eu-west-3")):
            keys = {"aws_access_key_id": key, "aws_secret_access_key": "b"}
            client = boto3.client("dynamodb", region, endpoint_url=cluster.url, **keys)
            found[key, region] = client.list_tables()["TableNames"]
            client.close()
    assert list(found.values()) == [["books"], [], ["books"]]


@pytest.mark.parametrize("name", ["LoansCount0A1B2C3D", "LoansCount", "Count"])
def test_a_function_of_cdk_has_the_names_that_its_author_wrote(name, tmp_path):
    Project(tmp_path, ASSEMBLY)
    _, specs = read_init([tmp_path / "cdk.out"], [], [f"{name}=http://127.0.0.1:1/"], [], shared=False)
    assert {spec.table for spec in specs} == {"books"}


URL = "http://127.0.0.1:1/"


def stack_config(tmp_path, functions, triggers, **settings):
    Project(tmp_path, ASSEMBLY)
    initial, specs = read_init([tmp_path / "cdk.out"], [], functions, triggers, shared=False)
    return initial.tables, Config(nodes=1, triggers=tuple(specs), **settings)


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--function", "--trigger"])
@pytest.mark.parametrize("is_own", [False, True], ids=["default account", "the stack's account by --auth"])
async def test_a_trigger_gets_each_change_in_the_account_of_a_stack_once(
    option, is_own, tmp_path, autojump_clock
):
    options = ([f"Count={URL}"], []) if option == "--function" else ([], [TriggerSpec("books", URL)])
    auth = {"auth": {"shop": AccountSecret("secret", account=ACCOUNT)}} if is_own else {}
    tables, config = stack_config(tmp_path, *options, **auth)
    cluster, received = Cluster(config), []

    async def receive(handler, deliver):
        received.extend(deliver.args[0]["Records"])

    cluster.triggers.around = receive
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        loader = InitialLoader(
            cluster.layers.engine, cluster.clock, "us-east-1", account=cluster.account, in_stack_accounts=True
        )
        await loader.load(tables)
        await cluster.triggers.catch_up()
        accounts = sorted({cluster.account, ACCOUNT})
        for account in accounts:
            put = {"TableName": "books", "Item": {"isbn": {"S": account}}}
            await cluster.ask("PutItem", put, "eu-west-3", account=account)
        await cluster.triggers.catch_up()
        route, *_ = trigger_routes(cluster.account, partial(everywhere, cluster), cluster.clock)
        for account in accounts:  # a confined key sees only the triggers of its own tables
            shown = (await route.handler(SimpleNamespace(confined_to=account)))["triggers"]
            assert sum(each["records"] for each in shown) == 1
        nursery.cancel_scope.cancel()
    found = [
        (each["eventSourceARN"].split(":")[4], each["dynamodb"]["Keys"]["isbn"]["S"]) for each in received
    ]
    assert sorted(found) == [(account, account) for account in accounts]


@pytest.mark.slow
async def test_an_upstream_has_one_table_for_all_accounts_and_so_one_trigger(tmp_path, autojump_clock):
    async with relayed() as engine:
        upstream = Remote(target=engine.url, records=tmp_path)
        _, config = stack_config(tmp_path, [f"Count={URL}"], [], upstream=upstream)
        async with serving(config, None) as (cluster, _):
            await trio.sleep(1)  # in virtual time: the task that adds the triggers runs first
            shown = cluster._cluster.triggers.show()
    assert [each["name"] for each in shown] == [each.name for each in config.triggers if not each.account]
    assert len(shown) < len(config.triggers)


def test_amplify_has_values_beside_its_template_and_parameters_come_first(tmp_path):
    declared = {"name": {"Type": "String"}, "env": {"Type": "String", "Default": "none"}}
    template = {"Parameters": declared, "Resources": {"T": resource({"Fn::Sub": "${name}-${env}"})}}
    values = {"name": "books", "env": "dev", "authRoleName": {"Ref": "AuthRoleName"}}
    project = Project(tmp_path, {"books-cloudformation-template.json": template, "parameters.json": values})
    assert (project.names(), project.names(env="test")) == (["books-dev"], ["books-test"])
    assert project.read(".").notes == []


def model(**more):
    key = {"PartitionKey": {"AttributeName": "isbn", "AttributeType": "S"}}
    return {"DataModel": [{"TableName": "books", "KeyAttributes": key, **more}]}


def test_a_model_has_auto_scaling_unless_it_is_on_demand(tmp_path):
    limits = {"MinCapacity": 2, "MaxCapacity": 20, "ServiceRole": "any"}
    settings = {
        "ProvisionedThroughput": {"ReadCapacityUnits": 2, "WriteCapacityUnits": 2},
        "AutoScalingWrite": {
            "ScalableTargetRequest": limits,
            "ScalingPolicyConfiguration": {"TargetValue": 55},
        },
    }
    modes = ("PROVISIONED", "PAY_PER_REQUEST")
    project = Project(
        tmp_path, {f"{m}.json": model(BillingMode=m, ProvisionedCapacitySettings=settings) for m in modes}
    )
    scaled, on_demand = (project.read(f"{mode}.json") for mode in modes)
    (_, target), (_, policy) = scaled.tables[0].updates
    assert (target["ScalableDimension"], target["MaxCapacity"]) == ("dynamodb:table:WriteCapacityUnits", 20)
    assert policy["TargetTrackingScalingPolicyConfiguration"]["TargetValue"] == 55
    assert (scaled.notes, on_demand.notes, on_demand.tables[0].updates) == ([], [], [])


def test_plain_json_in_a_map_of_a_model_gets_its_types_for_init_and_for_import(tmp_path):
    written = {"M": {"lent": False, "pages": [7, None], "title": {"S": "Emma"}, "shelf": {"row": "b"}}}
    path = Project(tmp_path, {"m.json": model(TableData=[{"isbn": {"S": "1"}, "about": written}])}).main
    expected = {
        "lent": {"BOOL": False},
        "pages": {"L": [{"N": "7"}, {"NULL": True}]},
        "title": {"S": "Emma"},
        "shelf": {"M": {"row": {"S": "b"}}},
    }
    with cluster_in_thread(nodes=1) as cluster:
        cluster.load(path, {"TableName": "copy", **KEYED})
        assert run_in_process("import", "copy", str(path), "--endpoint", cluster.url).status == 0
        for name in ("books", "copy"):
            assert cluster.request("Scan", {"TableName": name})["Items"][0]["about"] == {"M": expected}


def test_an_item_that_is_rejected_is_named_with_its_attribute():
    good = [{"isbn": {"S": str(number)}} for number in range(30)]
    wrong = {"pages": {"isbn": {"S": "x"}, "pages": {"N": "many"}}, "isbn": {"title": {"S": "Emma"}}}
    with cluster_in_thread(nodes=1) as cluster:
        for name, item in wrong.items():
            with pytest.raises(ValueError, match=rf"\(item 31, attribute {name}\)$"):
                cluster.load({"tables": [{"TableName": name, **KEYED}], "items": {name: [*good, item]}})


def test_a_broken_json_file_is_reported_as_json(tmp_path):
    path = Project(tmp_path, {"p.json": json.dumps({"Version": "1", "Statement": []}, indent=1)[2:]}).main
    with pytest.raises(ValueError, match=r"p\.json:1: this is not JSON"):
        describe_principal(path)


def test_a_table_of_a_model_without_a_name_is_rejected_with_its_line(tmp_path):
    assert (
        Project(tmp_path, {"m.json": model(TableName=None)}).refusal()
        == "m.json:3: this table has no TableName"
    )
