"""What a plan has besides its values. The shapes are those of Terraform 1.11 with the AWS provider 6.46."""

import pytest

from templates.declaring import Project

TABLE = "aws_dynamodb_table"
VALUES = {"name": "books", "hash_key": "isbn", "attribute": [{"name": "isbn", "type": "S"}]}
COMPUTED = dict.fromkeys(("arn", "id", "read_capacity", "tags_all", "ttl", "warm_throughput"), True)
LATER = {"references": ["aws_kms_key.it.arn", "aws_kms_key.it"]}
VARIABLE = {"references": ["var.key"]}


def plan(expressions, unknown, values=VALUES, kind=TABLE, inputs=None, provider="aws"):
    """Return the plan of one resource. With `inputs`, it is in a module."""
    address = f"{kind}.it[0]" if inputs is None else f'module.db["a.]b"].{kind}.it'
    block = {"address": f"{kind}.it", "expressions": expressions, "provider_config_key": provider}
    planned, module = (
        {"resources": [{"address": address, "type": kind, "values": values}]},
        {"resources": [block]},
    )
    if inputs is not None:
        planned = {"child_modules": [planned]}
        module = {"module_calls": {"db": {"expressions": inputs, "module": module}}}
    return {
        "planned_values": {"root_module": planned},
        "resource_changes": [{"address": address, "change": {"after_unknown": COMPUTED | unknown}}],
        "configuration": {"root_module": module},
    }


def left_out(directory, tree):
    notes = Project(directory, {"plan.json": tree}).read().notes
    return [each.partition("; ")[2] for each in notes if "not known before the plan is applied" in each]


@pytest.mark.parametrize(
    ("expressions", "unknown", "name"),
    [
        ({"tags": LATER}, {"tags": True}, "tags"),
        ({"tags": LATER}, {"tags": {"key": True}}, "tags.key"),
        ({"tags": {}}, {"tags": True}, "tags"),  # timestamp() has no references
        ({"read_capacity": LATER}, {}, "read_capacity"),
        (
            {"replica": [{}, {"kms_key_arn": LATER}]},
            {"replica": [{"kms_key_arn": True}]},
            "replica.kms_key_arn",
        ),
    ],
)
def test_an_argument_that_is_not_known_yet_gets_a_note(tmp_path, expressions, unknown, name):
    assert left_out(tmp_path, plan(expressions, unknown)) == [f"{name} of table books is left out"]


def test_a_ttl_that_is_not_known_yet_is_an_error(tmp_path):
    with pytest.raises(ValueError, match=r"ttl\.attribute_name of table books is not known .* directory"):
        left_out(tmp_path, plan({}, {"ttl": [{"attribute_name": True}]}))


@pytest.mark.parametrize(
    ("key", "inputs", "count"),
    [
        (None, None, 0),
        ({"constant_value": None}, None, 0),
        (VARIABLE, None, 0),
        (VARIABLE, {}, 0),
        (VARIABLE, {"key": VARIABLE}, 0),
        (VARIABLE, {"key": LATER}, 1),
    ],
)
def test_what_aws_computes_for_a_missing_or_null_argument_gets_no_note(tmp_path, key, inputs, count):
    written = {"server_side_encryption": [{"kms_key_arn": key} if key else {}]}
    tree = plan(written, {"server_side_encryption": [{"kms_key_arn": True}]}, inputs=inputs)
    assert len(left_out(tmp_path, tree)) == count


def test_the_capacity_of_an_on_demand_table_gets_no_note(tmp_path):
    values = VALUES | {"billing_mode": "PAY_PER_REQUEST"}
    assert left_out(tmp_path, plan({"read_capacity": {"references": ["local.units"]}}, {}, values)) == []


@pytest.mark.parametrize(("service", "notes"), [("dynamodb", ["batch_size is left out"]), ("kinesis", [])])
def test_only_resources_that_are_used_get_a_note(tmp_path, service, notes):
    arn = f"arn:aws:{service}:us-east-1:1:table/books/stream/1"
    values = {"event_source_arn": arn, "function_name": "count", "starting_position": "LATEST"}
    tree = plan({"batch_size": LATER}, {"batch_size": True}, values, "aws_lambda_event_source_mapping")
    assert left_out(tmp_path, tree) == notes


@pytest.mark.parametrize(
    ("written", "region"), [({"constant_value": "us-west-2"}, "us-west-2"), (LATER, "eu-west-1")]
)
def test_a_table_is_in_the_region_of_its_own_provider(tmp_path, written, region):
    tree = plan({}, {}, inputs={}, provider="aws.west")
    tree["configuration"]["provider_config"] = {
        "aws": {"expressions": {"region": {"constant_value": "eu-west-1"}}},
        "aws.west": {"expressions": {"region": written}},
    }
    assert [table.region for table in Project(tmp_path, {"plan.json": tree}).read().tables] == [region, None]


@pytest.mark.parametrize(("scope", "region"), [({}, "eu-west-1"), ({"module_address": "module.db"}, None)])
def test_only_a_provider_of_the_root_module_reads_root_variables(tmp_path, scope, region):
    tree = plan({}, {}, inputs={}) | {"variables": {"key": {"value": "eu-west-1"}}}
    tree["configuration"]["provider_config"] = {"aws": {"expressions": {"region": VARIABLE}, **scope}}
    assert Project(tmp_path, {"plan.json": tree}).read().tables[0].region == region


@pytest.mark.parametrize("own", [None, "us-west-2"])
@pytest.mark.parametrize("written", [VARIABLE, {"references": ["local.region"]}])
def test_a_computed_region_gets_a_note_unless_the_table_has_its_own(tmp_path, written, own):
    tree = plan({}, {}, VALUES | {"region": own}) | {"variables": {"key": {"value": "prod"}}}
    tree["configuration"]["provider_config"] = {"aws": {"expressions": {"region": written}}}
    initial = Project(tmp_path, {"plan.json": tree}).read()
    assert initial.tables[0].region == own
    assert any("lacks the Region of the provider aws" in each for each in initial.notes) == (own is None)
