"""A property of all readers: whatever is written about a table is used, known to be irrelevant, or named in a note.

Each sample is changed in every place, once by adding a member and once by changing a value. The reader must notice.
"""

import json
from copy import deepcopy

import pytest

from templates.declaring import KEYED, Project, resource
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

POLICY = {
    "Version": "2012-10-17",
    "Statement": [{"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": "*"}],
}
UNITS = {"ReadCapacityUnits": 3, "WriteCapacityUnits": 4}
INDEX = {"IndexName": "by-isbn", "KeySchema": KEYED["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
PROVISIONED = {
    "BillingMode": "PROVISIONED",
    "ProvisionedThroughput": UNITS,
    "GlobalSecondaryIndexes": [{**INDEX, "ProvisionedThroughput": UNITS}],
}
TTL = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "due"}}
STREAM = {"StreamSpecification": {"StreamViewType": "KEYS_ONLY"}}
STREAM_ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/books/stream/1"
TABLE_ARN = STREAM_ARN.removesuffix("/stream/1")
BOOKS = resource(
    "books",
    **PROVISIONED,
    **TTL,
    **STREAM,
    Tags=[{"Key": "floor", "Value": "top"}],
    SSESpecification={"SSEEnabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/books"},
    PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": 7},
    ContributorInsightsSpecification={"Enabled": True},
    ResourcePolicy={"PolicyDocument": json.dumps(POLICY)},
)
TARGET = {
    "ServiceNamespace": "dynamodb",
    "ResourceId": "table/books",
    "ScalableDimension": "dynamodb:table:ReadCapacityUnits",
    "MinCapacity": 1,
    "MaxCapacity": 9,
}
TRACKING = {"TargetTrackingScalingPolicyConfiguration": {"TargetValue": 60}}
SCALED = {"MinCapacity": 2, "MaxCapacity": 8, **TRACKING}
GLOBAL = resource(
    "maps",
    **STREAM,
    BillingMode="PROVISIONED",
    WriteProvisionedThroughputSettings={"WriteCapacityAutoScalingSettings": SCALED},
    GlobalSecondaryIndexes=[
        {**INDEX, "WriteProvisionedThroughputSettings": {"WriteCapacityAutoScalingSettings": SCALED}}
    ],
    Replicas=[
        {
            "Region": region,
            "ReadProvisionedThroughputSettings": {"ReadCapacityUnits": 5},
            "GlobalSecondaryIndexes": [
                {"IndexName": "by-isbn", "ReadProvisionedThroughputSettings": {"ReadCapacityUnits": 6}}
            ],
        }
        for region in ("us-east-1", "eu-west-3")
    ],
) | {"Type": "AWS::DynamoDB::GlobalTable"}
MAPPING = {
    "EventSourceArn": STREAM_ARN,
    "FunctionName": "count",
    "StartingPosition": "LATEST",
    "BatchSize": 7,
}
OF_TERRAFORM = {
    "aws_dynamodb_table": {
        "name": "books",
        "hash_key": "isbn",
        "read_capacity": 3,
        "attribute": [{"name": "isbn", "type": "S"}],
        "global_secondary_index": [{"name": "by-isbn", "hash_key": "isbn", "projection_type": "ALL"}],
        "ttl": [{"enabled": True, "attribute_name": "due"}],
        "stream_enabled": True,
        "stream_view_type": "NEW_AND_OLD_IMAGES",
        "point_in_time_recovery": [{"enabled": True, "recovery_period_in_days": 7}],
        "server_side_encryption": [{"enabled": True, "kms_key_arn": "alias/books"}],
        "replica": [{"region_name": "eu-west-3", "kms_key_arn": "alias/paris"}],
        "tags": {"floor": "top"},
    },
    "aws_dynamodb_global_secondary_index": {
        "table_name": "books",
        "index_name": "by-year",
        "key_schema": [{"attribute_name": "year", "attribute_type": "N", "key_type": "HASH"}],
        "projection": [{"projection_type": "INCLUDE", "non_key_attributes": ["title"]}],
        "provisioned_throughput": [{"read_capacity_units": 2, "write_capacity_units": 6}],
    },
    "aws_dynamodb_resource_policy": {"resource_arn": TABLE_ARN, "policy": json.dumps(POLICY)},
    "aws_dynamodb_tag": {"resource_arn": TABLE_ARN, "key": "wing", "value": "east"},
    "aws_dynamodb_contributor_insights": {"table_name": "books", "index_name": "by-year"},
    "aws_dynamodb_table_item": {"table_name": "books", "item": '{"isbn": {"S": "1"}}'},
    "aws_appautoscaling_target": {
        "service_namespace": "dynamodb",
        "resource_id": "table/books",
        "scalable_dimension": "dynamodb:table:ReadCapacityUnits",
        "min_capacity": 1,
        "max_capacity": 9,
    },
    "aws_lambda_event_source_mapping": {
        "event_source_arn": STREAM_ARN,
        "function_name": "count",
        "starting_position": "LATEST",
        "filter_criteria": [{"filter": [{"pattern": "{}"}]}],
    },
}
KEY = {"PartitionKey": {"AttributeName": "isbn", "AttributeType": "S"}}
MODELLED = {
    "TableName": "books",
    "KeyAttributes": KEY,
    "GlobalSecondaryIndexes": [
        {"IndexName": "by-isbn", "KeyAttributes": KEY, "Projection": {"ProjectionType": "ALL"}}
    ],
    "TableFacets": [{"TableData": [{"isbn": {"S": "1"}}]}],
    "ProvisionedCapacitySettings": {
        "ProvisionedThroughput": UNITS,
        "AutoScalingRead": {
            "ScalableTargetRequest": {"MinCapacity": 1, "MaxCapacity": 9},
            "ScalingPolicyConfiguration": {"TargetValue": 60},
        },
    },
}
MODULE = {
    "source": "terraform-aws-modules/dynamodb-table/aws",
    "name": "books",
    "hash_key": "isbn",
    "attributes": [{"name": "isbn", "type": "S"}],
    "global_secondary_indexes": [{"name": "by-isbn", "hash_key": "isbn", "projection_type": "ALL"}],
    "resource_policy": json.dumps(POLICY),
}


def stack(**resources):
    return {"Resources": resources}


def typed(kind, properties):
    return {"Type": f"AWS::{kind}", "Properties": properties}


SAMPLES = {
    "cloudformation": stack(
        Books=BOOKS,
        Target=typed("ApplicationAutoScaling::ScalableTarget", TARGET),
        Mapping=typed("Lambda::EventSourceMapping", MAPPING),
    ),
    "global table": stack(Maps=GLOBAL),
    "sam": stack(Books=typed("Serverless::SimpleTable", {"PrimaryKey": {"Name": "isbn", "Type": "String"}})),
    "serverless": {
        "service": "library",
        "resources": stack(Books=BOOKS),
        "functions": {"count": {"events": [{"stream": {"arn": STREAM_ARN, "batchSize": 7}}]}},
    },
    "terraform": {"resource": {kind: {"it": each} for kind, each in OF_TERRAFORM.items()}},
    "module": {"module": {"books": MODULE}},
    "state": {
        "version": 4,
        "resources": [
            {"type": kind, "instances": [{"attributes": each}]} for kind, each in OF_TERRAFORM.items()
        ],
    },
    "workbench": {"DataModel": [MODELLED]},
    "request": {"TableName": "books", **KEYED, **PROVISIONED, **TTL},
    "description": {"Table": {"TableName": "books", **KEYED, **PROVISIONED}},
}
ENVELOPES = {
    "serverless": {(), ("functions",), ("functions", "count"), ("functions", "count", "events", 0)},
    "terraform": {(), ("resource",), *(("resource", kind) for kind in OF_TERRAFORM)},
    "module": {(), ("module",)},
    "state": {
        (),
        *(("resources", n, *rest) for n in range(len(OF_TERRAFORM)) for rest in ((), ("instances", 0))),
    },
}
"""Objects whose other members are about other services, or belong to the tool."""


def places(value, path=()):
    yield path, value
    if isinstance(value, dict | list):
        for step, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from places(each, (*path, step))


def outcome(tree, path=(), value=None):
    """Return the requests that a sample leads to, and its notes or its error. `value` is first put at `path`."""
    holder = tree = json.loads(json.dumps(tree))
    for step in path[:-1]:
        holder = holder[step]
    if path:
        holder[path[-1]] = deepcopy(value)
    try:
        initial = read_initial([tree], Given({}, wants_triggers=True))
    except ValueError as error:
        return None, [str(error)]
    tables = [
        (each.region, each.creation, each.updates, each.items, each.replicas) for each in initial.tables
    ]
    return (tables, [(each.table, each.names, each.settings) for each, _ in initial.triggers]), initial.notes


@pytest.mark.slow
@pytest.mark.parametrize("kind", SAMPLES)
def test_a_member_added_anywhere_is_named_once_or_is_data(kind):
    tree, silent = SAMPLES[kind], []
    before, notes = outcome(tree)
    assert (len(before[0]), notes) == (1, [])
    for path, value in places(tree):
        if isinstance(value, dict) and path not in ENVELOPES.get(kind, ()):
            after, notes = outcome(tree, (*path, "Novelty"), "new")
            is_data = {"tags", "TableData"} & set(path) and after != before
            if not is_data and after is not None and ["Novelty" in note for note in notes] != [True]:
                silent.append((path, notes))
    assert silent == []


@pytest.mark.slow
@pytest.mark.parametrize("kind", SAMPLES)
def test_a_value_changed_anywhere_changes_the_requests_or_gets_a_note(kind):
    tree, silent = SAMPLES[kind], []
    before = outcome(tree)
    for path, value in places(tree):
        if not isinstance(value, dict | list) and path not in (("version",), ("service",)):
            other = not value if isinstance(value, bool) else value + 1 if isinstance(value, int) else "other"
            if outcome(tree, path, other) == before:
                silent.append(path)
    assert silent == []


def test_one_note_names_what_a_resource_loses_at_the_line_of_the_first(tmp_path):
    text = """
        Conditions: {Never: !Equals [a, b]}
        Resources:
          Books:
            Type: AWS::DynamoDB::Table
            DeletionPolicy: Retain
            Properties:
              TableName: books
              BillingMode: PAY_PER_REQUEST
              AttributeDefinitions: [{AttributeName: isbn, AttributeType: S}]
              KeySchema: [{AttributeName: isbn, KeyType: HASH}]
              ImportSourceSpecification: !If [Never, {InputFormat: CSV}, !Ref AWS::NoValue]
              SSESpecification: !If [Never, {Unused: 1}, {SSEEnabled: false, Colour: red}]
            Shelves: [{Name: unknown-here}]
    """
    assert Project(tmp_path, {"t.yaml": text}).read().notes == [
        "t.yaml:14: this has no effect here; Shelves, SSESpecification.Colour of table books are left out"
    ]


def test_a_part_with_a_note_of_its_own_is_not_named_again_and_hides_no_other(tmp_path):
    books = resource("books", SSESpecification={"SSEEnabled": {"Fn::ImportValue": "on"}, "Other": 1}, Odd=1)
    own, rest = Project(tmp_path, {"t.json": stack(B=books)}).read().notes
    assert own.endswith("(--parameter on=…); SSESpecification of table books is left out")
    assert rest.endswith("; Odd of table books is left out")


def test_a_note_stays_short(tmp_path):
    many = {f"Extra{number}": 1 for number in range(40)}
    [note] = Project(tmp_path, {"t.json": stack(B=resource("books", **many))}).read().notes
    assert note.endswith("Extra4, Extra5 and 34 more of table books are left out")


def test_properties_from_an_included_file_are_accounted_for(tmp_path):
    included = {"Fn::Transform": {"Name": "AWS::Include", "Parameters": {"Location": "p.json"}}}
    files = {"t.json": stack(B=resource("books", **included)), "p.json": {"TableClass": "STANDARD", "Odd": 1}}
    [note] = Project(tmp_path, files).read().notes
    assert note.endswith("; Odd of table books is left out")


def test_a_resource_that_only_uses_a_table_on_aws_is_named_and_others_are_not(tmp_path):
    tree = stack(
        Books=resource("books"),
        Seed={"Type": "Custom::Seed", "Properties": {"Table": {"Ref": "Books"}}},
        Pipe=typed("Pipes::Pipe", {"Source": {"Fn::GetAtt": "Books.StreamArn"}}),
        Untyped={"Properties": KEYED},
        Logs={"Type": "Custom::LogRetention", "Properties": {"Days": 3}},
        Queue=typed("SQS::Queue", {"QueueName": {"Ref": "Books"}}),
    )
    assert [note.partition(" ")[2] for note in Project(tmp_path, {"t.json": tree}).read().notes] == [
        "Trinamo does not evaluate this resource type; this part is left out",
        "this uses the table Books, and only runs on AWS; Seed is left out",
        "this uses the table Books, and only runs on AWS; Pipe is left out",
    ]


def test_what_plugins_of_serverless_would_create_is_named(tmp_path):
    service = {
        "service": "library",
        "plugins": ["serverless-dynamodb-local", "serverless-dynamodb", "serverless-dynamodb-autoscaling"],
        "constructs": {
            "loans": {"type": "database/dynamodb-single-table"},
            "site": {"type": "static-website"},
        },
        "resources": stack(Books=resource("books")),
    }
    assert [note.partition("; ")[2] for note in Project(tmp_path, {"s.json": service}).read().notes] == [
        "serverless-dynamodb-autoscaling, the table loans are left out"
    ]


@pytest.mark.slow
def test_each_file_of_a_directory_is_read_or_named_unless_it_is_about_something_else(tmp_path):
    files = {
        "main.tf": 'module "m" {\nsource = "./maps"\n}',
        "maps/main.tf": 'resource "aws_dynamodb_table" "maps" {\nname = "maps"\nKEYS\n}',
        "loans/db/template.yaml": stack(Loans=resource("loans")),
        "node_modules/x/template.yaml": stack(Loans=resource("loans")),
        "src/package.json": {"name": "library"},
        "README.md": "KeySchema",
        "books.csv.gz": b"",
        "prod.tfvars": "",
        "envs/stage.tfvars": "",
        "terraform.tfvars": "",
    }
    initial = Project(tmp_path, files).read(".")
    assert [table.name for table in initial.tables] == ["maps"]
    assert [note.partition(": ")[2] for note in initial.notes] == [
        "books.csv.gz is left out: `trinamo import` reads such items",
        "prod.tfvars, envs/stage.tfvars are left out: name such a file too, to have its values used",
        "loans/db/template.yaml is left out: name such a file, or its directory, to have it read",
    ]


def test_a_repeated_key_is_an_error_if_a_table_or_a_part_of_one_is_lost(tmp_path):
    text = """
        Description: Bücherei für Köln, Düsseldorf und München
        Resources:
          Books: {Type: AWS::DynamoDB::Table}
          Queue: {Type: AWS::SQS::Queue, Properties: {Delay: 1, Delay: 2}}
          Books:
            Type: AWS::DynamoDB::Table
            Properties: {Tags: [{Key: a, Value: b}],
              Tags: [], KEYS}
    """
    files = {"t.yaml": text, "s.yml": "service: s\nresources: ${file(t.yaml)}"}
    for path in files:
        assert Project(tmp_path, files).refusal(path).startswith("t.yaml:4: Books is repeated in line 6;")
    text = text.replace("Books: {Type", "Maps: {Type")
    assert Project(tmp_path, {"t.yaml": text}).refusal().startswith("t.yaml:8: Tags is repeated in line 9;")


@pytest.mark.slow
def test_a_repeated_argument_of_a_table_is_an_error(tmp_path):
    text = """
        resource "aws_sqs_queue" "jobs" {
          name = "one"
          name = "two"
        }
        resource "aws_dynamodb_table" "books" {
          name = "maps"
          name = "books"
          ttl {
            attribute_name = "until"
            enabled = false
            enabled = true
          }
          KEYS
        }
    """
    assert Project(tmp_path, {"main.tf": text}).refusal().startswith("main.tf:7: name is repeated in line 8")
    text = text.replace('name = "maps"', "")
    assert (
        Project(tmp_path, {"main.tf": text})
        .refusal()
        .startswith("main.tf:11: enabled is repeated in line 12")
    )


REQUEST = '{"TableName": "maps",\n"TableName": "books", KEYS}'
TF_JSON = """{"resource": {"aws_sqs_queue": {"jobs": {"name": "one", "name": "two"}}, "aws_dynamodb_table": {"books": {
    "//": "a comment", "//": "another one", "name": "maps",
    "name": "books", "hash_key": "isbn", "billing_mode": "PAY_PER_REQUEST", "attribute": {"name": "isbn", "type": "S"}
}}}}"""


@pytest.mark.parametrize(
    ("name", "text", "note"),
    [
        ("books.json", REQUEST, "1: TableName is repeated in line 2"),
        ("books.json", f'{{"tables": [{REQUEST}]}}', "1: TableName is repeated in line 2"),
        ("main.tf.json", TF_JSON, "2: name is repeated in line 3"),
    ],
    ids=["request", "tables", "terraform"],
)
def test_a_repeated_key_of_a_table_in_json_is_an_error(name, text, note, tmp_path):
    for path in (name, "."):
        assert Project(tmp_path, {name: text}).refusal(path).startswith(f"{name}:{note};")


@pytest.mark.parametrize("other", ["db", "db/loans.json"])
def test_a_file_below_a_directory_is_not_named_if_it_is_given_too(other, tmp_path):
    Project(tmp_path, {"books.json": stack(B=resource("books")), "db/loans.json": stack(L=resource("loans"))})
    initial = read_initial([tmp_path, tmp_path / other], Given({}))
    assert (len(initial.tables), initial.notes) == (2, [])


def test_what_aws_reports_about_a_table_needs_no_note_but_its_replicas_do():
    described = {
        **SAMPLES["description"]["Table"],
        "AttributeDefinitions": [
            *KEYED["AttributeDefinitions"],
            {"AttributeName": "old", "AttributeType": "N"},
        ],
        "ProvisionedThroughput": {**UNITS, "NumberOfDecreasesToday": 1, "LastIncreaseDateTime": 1.5},
        "TableStatus": "ACTIVE",
        "TableSizeBytes": 9,
        "LatestStreamArn": STREAM_ARN,
        "Replicas": [{"RegionName": "eu-west-3"}],
    }
    [note] = outcome(described)[1]
    assert note.endswith("; Replicas of table books is left out")


def test_settings_of_a_trigger_that_only_matter_on_aws_are_named():
    mapping = {"EventSourceArn": STREAM_ARN, "FunctionName": "f", "StartingPosition": "LATEST"}
    mapping |= {"KmsKeyArn": "k", "MetricsConfig": {"Metrics": ["EventCount"]}, "Tags": [{"Key": "a"}]}
    stack = {"Resources": {"M": {"Type": "AWS::Lambda::EventSourceMapping", "Properties": mapping}}}
    mapping = {"event_source_arn": STREAM_ARN, "function_name": "f", "starting_position": "LATEST"}
    mapping |= {"kms_key_arn": "k", "metrics_config": {"metrics": ["EventCount"]}, "tags": {"a": "b"}}
    module = {"resource": {"aws_lambda_event_source_mapping": {"m": mapping}}}
    for tree, names in (
        (stack, "KmsKeyArn, MetricsConfig, Tags"),
        (module, "kms_key_arn, metrics_config, tags"),
    ):
        initial = read_initial([tree], Given({}, wants_triggers=True))
        assert initial.notes[0].endswith(f"this has no effect here; {names} are left out")
        assert len(initial.triggers) == 1
