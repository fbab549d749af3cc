"""A small template that expands to much is rejected before the result is built."""

import tracemalloc

import pytest

from templates.declaring import Project, resource
from templates.test_terraform import table

pytestmark = pytest.mark.slow

LONG = "x" * 200_000
MEMORY_MAX = 60 << 20


def terraform(call, more=""):
    chain = "\n".join(f"v{at + 1} = [local.v{at}, local.v{at}]" for at in range(24))
    values = f'long = format("{"%999[1]s" * 200}", "x")\nv0 = 1\n{chain}'
    return f"locals {{\n{values}\n}}\n" + table("t", f'"name${{length({call})}}"', more)


def stack(name, **sections):
    return {
        "Parameters": {"Long": {"Type": "String", "Default": LONG}},
        "Resources": {"T": resource(name)},
    } | sections


EXPANDING = {
    "format": terraform(f'format("{"%[1]s" * 900}", local.long)'),
    "formatlist": terraform('formatlist("%d%s", range(900), local.long)'),
    "regexall": terraform('regexall("(?=(.*))", substr(local.long, 0, 20000))'),
    "replace": terraform(f'replace(local.long, "/(.+)/", "{"$1" * 900}")'),
    "repetitions": terraform('regexall("((a{200}){200}){200}", "a")'),
    "keys": terraform("jsonencode([for i in range(900) : { (local.long) = i }])"),
    "attributes": terraform("jsonencode([for i in range(900) : aws_s3_bucket.b])")
    + 'resource "aws_s3_bucket" "b" { bucket = local.long }',
    "ToJsonString": stack({"Fn::ToJsonString": [{"Ref": "Long"}] * 900}),
    "ForEach": stack("t", Resources={"Fn::ForEach::L": ["X", [LONG], {"${X}" * 900: resource("t")}]}),
    "aliases": f"text: &text {LONG}\nResources: [{'*text,' * 900}]",
}


@pytest.mark.parametrize("kind", EXPANDING)
def test_a_result_is_counted_before_it_is_built(kind, tmp_path):
    assert Project(tmp_path, {"first.tf": table("t", 'regex("a+", "aaa")')}).names()  # loads the libraries
    project = Project(tmp_path, {"f": EXPANDING[kind]})
    tracemalloc.start()
    try:
        assert "to more than 100,000 values" in project.refusal()
        assert tracemalloc.get_traced_memory()[1] < MEMORY_MAX
    finally:
        tracemalloc.stop()


def test_a_pattern_that_backtracks_is_stopped_even_within_try(tmp_path):
    content = terraform(f'try(regex("^(a|aa)+$", "{"a" * 80}!"), "")')
    assert "regular expressions take more than 2 seconds" in Project(tmp_path, {"f": content}).refusal()


def test_the_whole_value_of_an_argument_is_counted(tmp_path):
    content = terraform("[]", "for_each = [local.v24]")
    assert "to more than 100,000 values" in Project(tmp_path, {"f": content}).refusal()
