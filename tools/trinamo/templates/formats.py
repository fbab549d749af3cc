"""Tells the format of a file from its content, and has it read."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

from trinamo.server.init.source import Source, UnknownFormat
from trinamo.templates import amplify, api_files, terraform, workbench
from trinamo.templates.cloudformation import Template, read_stack
from trinamo.templates.documents import parse, read_source, with_digits
from trinamo.templates.reading import Reading, Request
from trinamo.templates.repeated_keys import check_repeated_keys
from trinamo.templates.serverless import read_service
from trinamo.templates.terraform.files import is_hcl
from trinamo.templates.terraform.states import is_state, read_state
from trinamo.templates.terraform.syntax import blocks_of_json, parse_blocks

_OF_SERVERLESS: Final = re.compile(r"\$\{(?:(?:self|opt|env|sls|param|aws):|file\()")
_ITEMS: Final = "this file contains items, but no table: give it as TABLE=FILE, or `trinamo import` reads it"
TERRAGRUNT: Final = "for Terragrunt, give the output of `terragrunt show -json`, or the directory in `source` with the inputs as parameters"
_UNNAMED: Final = "this table has no TableName"
_IN_LIST: Final = {
    "Resources": "this is a list of templates: give each in a file of its own",
    "ParameterKey": "this file contains parameter values: give them with {parameters}",
    "KeySchema": _UNNAMED,
}
_BY_SUFFIX: Final = {
    **dict.fromkeys((".csv", ".tsv", ".jsonl", ".ndjson", ".ion"), _ITEMS),
    ".tfvars": "this file contains Terraform variable values: give the directory of its module too",
    ".hcl": f"this is not a Terraform module: {TERRAGRUNT}",
    ".graphql": f"this is a GraphQL schema: for Amplify, {amplify.BUILD_API}, and give the folder amplify",
    ".toml": "this file contains settings, but no table: give the template",
}
_BY_MEMBER: Final = {
    "Items": _ITEMS,
    "Item": _ITEMS,
    "KeySchema": _UNNAMED,
    "partitionKey": "this file contains Amplify's inputs: give the directory build, which `amplify push` writes beside it",
    "TableNames": "this file contains only table names: give the output of `aws dynamodb describe-table` for each table",
    "tables": '"tables" contains no CreateTable request with a TableName',
}
_DESCRIBE: Final = "which is not supported: give the output of `aws dynamodb describe-table`"
_OF_TOOLS: Final = (
    ("manifest.json", {"artifacts"}, "this is a CDK manifest: give its directory"),
    ("cdk.json", {"app"}, "this file contains CDK settings: run `cdk synth`, and give the directory cdk.out"),
    (
        "*compose*",
        {"services"},
        "this is a Docker Compose or Serverless Compose file: give the template of a service",
    ),
    ("*", {"apiVersion", "kind"}, f"this is a Kubernetes manifest, {_DESCRIBE}"),
    ("Pulumi.*", {"runtime"}, f"this is a Pulumi project, {_DESCRIBE}"),
)
"""A tool's file name and keys. The keys alone are too common."""


def read_file(reading: Reading, path: Path, region: str | None = None) -> None:
    """Read a file of any format. `region` is that of a template, if another file names it. Raises `ValueError`."""
    source = read_source(path)
    reading.spend_file(source)
    reason = _BY_SUFFIX.get(path.suffix.lower())
    if is_hcl(source) and reason is None:
        terraform.read_file(reading, parse_blocks(reading, source))
        return
    if not source.text.strip():
        raise UnknownFormat(f"{path}: this is empty")
    try:
        tree = parse(source)
    except ValueError:
        if reason is None:
            raise
        tree = None
    if reason is not None and not isinstance(tree, dict):
        raise UnknownFormat(f"{path}: {reason}")
    before = len(reading.found.items)
    read_tree(reading, source, tree, region)
    if not reading.is_survey:
        check_repeated_keys(source, has_items=len(reading.found.items) > before)


def read_tree(reading: Reading, source: Source, tree: Any, region: str | None = None) -> None:
    """Read the content of a file. Raises `ValueError`."""
    if reading.given.unnamed and isinstance(tree, dict):
        api_files.name_table(tree, reading.given.unnamed)
    if isinstance(tree, list) and tree and all(map(api_files.is_table, tree)):
        for number, table in enumerate(tree):
            read_tree(reading, source.at(number), table)
    elif not isinstance(tree, dict):
        reason = _kind_of_list(tree) or "this is not an object"
        raise UnknownFormat(f"{source}: {reason.format(parameters=reading.given.caller.parameters)}")
    elif "TableName" in tree and "KeyAttributes" in tree:
        workbench.read_modelled_table(reading, source, with_digits(source, tree))
    elif api_files.is_other_request(tree):
        api_files.read_other_request(reading, source, tree)
    elif api_files.is_table(tree) and "Item" not in tree:
        api_files.read_table(reading, source, tree)
    elif api_files.has_tables_or_items(tree):
        api_files.read_tables_and_items(reading, source, tree)
    elif isinstance(tree.get("DataModel"), list):
        workbench.read_model(reading, source, with_digits(source, tree))
    elif is_state(tree):
        read_state(reading, source, tree)
    elif "runtime" not in tree and ("resources" in tree or "service" in tree) and "Resources" not in tree:
        read_service(reading, source, parse(source, yaml_1_2=True) if source.text else tree)
    elif tree.keys() & {"resource", "module", "variable", "locals", "terraform"}:
        terraform.read_file(reading, blocks_of_json(source, tree))
    elif api_files.is_batch_write(tree):
        api_files.read_batch_write(reading, source, tree)
    elif isinstance(body := tree.get("TemplateBody"), dict | str):  # of `aws cloudformation get-template`
        if isinstance(body, str):  # the suffix is that of the response
            body = parse(Source(f"{source.name} (TemplateBody)", body))
        read_tree(reading, Source(source.name), body)
    elif tree and all(map(_has_key_schema, tree.values())):
        for name, table in tree.items():
            read_tree(reading, source.at(name), table)
    elif "Resources" not in tree and api_files.is_data_model(tree):
        api_files.read_data_model(reading, source, tree)
    else:
        _read_template(reading, source, tree, region)


def _has_key_schema(value: Any) -> bool:
    return isinstance(value, dict) and "KeySchema" in value


def _kind_of_list(tree: Any) -> str | None:
    """Return why a list of objects is not read."""
    if not (isinstance(tree, list) and tree and all(isinstance(each, dict) for each in tree)):
        return None
    return next((why for name, why in _IN_LIST.items() if any(name in each for each in tree)), _ITEMS)


def _read_template(reading: Reading, source: Source, tree: Request, region: str | None) -> None:
    """Read a template, or a part of one that another file would include: some resources, or one."""
    if _is_resource(tree):
        tree = {"Resources": {Path(source.name).name.partition(".")[0]: tree}}
    elif "Resources" not in tree and any(map(_is_resource, tree.values())):
        tree = {"Resources": tree}
    is_empty_stack = {"Parameters", "Rules"} <= tree.keys()  # as CDK writes one
    if "Resources" not in tree and "AWSTemplateFormatVersion" not in tree and not is_empty_stack:
        reasons = [reason for name, reason in _BY_MEMBER.items() if name in tree]
        reasons += [
            why for name, keys, why in _OF_TOOLS if Path(source.name).match(name) and keys <= tree.keys()
        ]
        reason = next(
            iter(reasons),
            'this file contains no CreateTable request, no "tables" or "items", and no CloudFormation, SAM, '
            "Serverless or Terraform resources",
        )
        raise UnknownFormat(f"{source}: {reason}")
    if _OF_SERVERLESS.search(source.text) and not tree.keys() & {"AWSTemplateFormatVersion", "Transform"}:
        read_service(reading, source, {}, tree)
    else:
        values = amplify.parameters_of(reading, Path(source.name))
        read_stack(Template(reading, source, tree, reading.region(region), values=values))


def _is_resource(value: Any) -> bool:
    return isinstance(value, Mapping) and str(value.get("Type")).startswith("AWS::")
