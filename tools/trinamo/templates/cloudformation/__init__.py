"""Tables and event source mappings in CloudFormation templates, and so in those of SAM, CDK and the Serverless Framework.

Of its sibling packages it may import none.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from trinamo.server.init.source import Unbounded, Unresolved
from trinamo.server.init.tables import StackResource
from trinamo.server.init.unknown import Setting
from trinamo.templates.accounting import omission, unwatched
from trinamo.templates.cloudformation.functions import FUNCTIONS, declared_function, variables_of
from trinamo.templates.cloudformation.global_tables import (
    CDK_REPLICA,
    read_cdk_replica,
    read_global_table,
)
from trinamo.templates.cloudformation.resources import exists, words_in
from trinamo.templates.cloudformation.scaling import SCALING, read_scaling
from trinamo.templates.cloudformation.tables import table_request
from trinamo.templates.cloudformation.template import (
    AMPLIFY_TABLE,
    GLOBAL_TABLE,
    OF_EVERY_RESOURCE,
    SIMPLE_TABLE,
    STACKS,
    TABLES,
    Node,
    Template,
)
from trinamo.templates.misspellings import OF_CLOUDFORMATION, OF_SIMPLE_TABLE, Misdeclared
from trinamo.templates.settings import (
    TRIGGER_SETTINGS,
    add_trigger,
    function_name,
    table_of_stream,
)

__all__ = ["Node", "Template", "read_stack", "table_request", "variables_of"]


_EVALUATED_MACROS: Final = ("AWS::Serverless", "AWS::LanguageExtensions", "AWS::SecretsManager")
_MAY_MAKE_TABLES: Final = re.compile(
    r".*::MODULE|Custom::.*DynamoDBTable|(?i:AWS:+Dynamo.*)|\{.*", re.DOTALL
)  # the last: a function
_MAY_MATTER: Final = re.compile(
    r"DynamoDB|SimpleTable|::Stack\b|::Application|::MODULE|::Include|EventSourceMapping"
)
_PIPE: Final = "AWS::Pipes::Pipe"
_SECTIONS: Final = (
    *("AWSTemplateFormatVersion", "Description", "Metadata", "Parameters", "Rules", "Mappings", "Conditions"),
    *("Globals", "Outputs", "Hooks", "extensions"),
    *("option_settings", "files", "*commands", "packages", "services"),  # Elastic Beanstalk's
)
"""These only matter where a resource refers to them."""
_PROPERTY: Final = re.compile(
    r"TableName|BillingMode|KeySchema|PrimaryKey|AttributeDefinitions|Tags|.+(Indexes|Throughput|Specification)"
)
_SHAPE: Final = frozenset(OF_CLOUDFORMATION.unmistakable)
_OF_ENCRYPTION: Final = ("SSEType", "KMSMasterKeyId")  # while it is off
_OF_AMPLIFY: Final = ("ServiceToken", "AllowDestructive*", "ReplaceTableUpon*", "IsImported")


def read_stack(template: Template) -> None:
    """Read the resources of a stack, and of the stacks in it. Raises `ValueError`."""
    reading = template.reading
    reading.found.stacks.append(template)
    template.note_secrets()
    _check_indentation(template.root, _SHAPE.intersection(template.tree))
    reading.found.environments.append(lambda: _environment(template.root["Globals"], "Function"))
    for logical_id, member in template.resources.items():
        found: list[tuple[Node, Any]] = []
        with reading.part():  # in a service, a variable may stand for a resource
            resource = member()
            found.append(
                (resource, resource.value.get("Type") if isinstance(resource.value, Mapping) else None)
            )
        for resource, kind in found:
            _read_resource(logical_id, str(kind), resource)
    with reading.accounted(template.tree, template.source, "", ("Resources", *_SECTIONS)) as sections:
        macros = sections.whole("Transform") or []
    for macro in macros if isinstance(macros, list) else [macros]:
        if not str(macro).startswith(_EVALUATED_MACROS):
            reading.note(
                f"{template.source.at('Transform')}: the macro {macro} only runs on AWS; it is left out"
            )
    if template.resource is None:  # until now, it could evaluate the outputs of its nested stacks
        for stack in reading.found.stacks:
            stack.check_parameters()


def _read_resource(logical_id: str, kind: str, resource: Node) -> None:
    template, reading = resource.template, resource.template.reading
    if logical_id in _SHAPE and kind == "None":
        _check_indentation(template.root["Resources"], [logical_id])
    if resource.value is not None and not isinstance(resource.value, Mapping):
        raise ValueError(f"{resource.source}: a resource must be an object")
    if kind in FUNCTIONS:
        reading.found.environments.append(
            lambda: _environment(resource, "Properties") if exists(resource) else ()
        )
    if kind in TABLES:
        is_included = template.resource is not None or resource.source.name != template.source.name
        with reading.part() if is_included else nullcontext(), reading.table(logical_id, f"{logical_id}.Arn"):
            _read_table(logical_id, kind, resource)
    elif kind in STACKS:
        with reading.part():
            _read_nested(logical_id, resource)
    elif kind in SCALING:
        read_scaling(kind, resource)
    elif kind == CDK_REPLICA:
        with reading.optional("this replica", Setting.REPLICA, only_adds=True):
            if exists(resource):
                read_cdk_replica(resource)
    elif _MAY_MAKE_TABLES.fullmatch(kind) or (kind == "None" and "KeySchema" in words_in(resource.value)):
        with reading.part():
            if exists(resource):
                raise ValueError(f"{resource.source}: Trinamo does not evaluate this resource type")
    elif kind.startswith(("Custom::", "AWS::CloudFormation::CustomResource")) or kind == _PIPE:
        with reading.optional(logical_id):
            _check_use_of_tables(kind, resource)
    elif reading.given.wants_triggers:
        _read_triggers(logical_id, kind, resource)


def _check_use_of_tables(kind: str, resource: Node) -> None:
    """Raise `ValueError` for a resource that may fill a table or read its stream on AWS, and does nothing here."""
    template = resource.template
    if kind == _PIPE and not template.reading.given.wants_triggers:
        return
    used = resource["Properties"]["Source"] if kind == _PIPE else resource["Properties"]
    for name in sorted(words_in(used.value) & template.resources.keys()):
        if template.resources[name]()["Type"].value in TABLES and exists(resource):
            raise ValueError(f"{resource.source}: this uses the table {name}, and only runs on AWS")


def _environment(owner: Node, member: str) -> Iterator[tuple[str, Callable[[], Any]]]:
    return variables_of(owner[member]["Environment"]["Variables"])


def _read_table(logical_id: str, kind: str, resource: Node) -> None:
    template = resource.template
    if not exists(resource):
        template.reading.note(
            f"{resource['Condition'].source}: {logical_id} is not created: its condition is false"
        )
        return
    name = template.table_name(logical_id)
    misplaced = [each for each in map(str, resource.value) if _PROPERTY.fullmatch(each)]
    if kind != SIMPLE_TABLE:
        _check_indentation(resource, misplaced)
    elif misplaced:  # SAM ignores them too
        places = [(resource.source.at(each), (each,)) for each in misplaced]
        template.reading.note(omission(places, f"table {name}", "this is not indented under Properties"))
    irrelevant = *OF_EVERY_RESOURCE, *_OF_ENCRYPTION, *_OF_AMPLIFY, *misplaced
    vocabulary = OF_SIMPLE_TABLE if kind == SIMPLE_TABLE else OF_CLOUDFORMATION
    with (
        template.reading.about(name),
        resource.accounted(f"table {name}", *irrelevant, vocabulary=vocabulary) as watched,
    ):
        watched["Properties"]["TableName"]  # counts as used in this place only
        if kind == GLOBAL_TABLE:
            read_global_table(name, watched)
        else:
            request = table_request(name, kind, watched["Properties"])
            template.reading.add_table(resource.source, request, template.region)
    if kind == AMPLIFY_TABLE:  # Amplify updates it, without CloudFormation's limits
        return
    deployed = StackResource(name not in template.reading.invented_names.values(), kind == GLOBAL_TABLE)
    template.reading.found.stack_resources.append((resource.source, deployed))


def _check_indentation(holder: Node, misplaced: Iterable[str]) -> None:
    for name in () if holder.template.reading.is_survey else sorted(misplaced):
        raise Misdeclared(
            f"{holder.source.at(name)}: {name} is misplaced: indent it under the table's Properties"
        )


def _read_nested(logical_id: str, resource: Node) -> None:
    try:
        if not exists(resource):
            return
    except Unresolved:
        with suppress(ValueError):
            text = resource.template.nested(logical_id).source.text
            if not resource.template.reading.given.wants_roles and not _MAY_MATTER.search(text):
                return
        raise
    nested = resource.template.nested(logical_id)
    outer: Template | None = resource.template
    while outer is not None:
        if Path(outer.source.name).resolve() == Path(nested.source.name).resolve():
            raise Unbounded(f"{resource.source}: {nested.source.name} includes itself")
        outer = outer.resource.template if outer.resource else None
    read_stack(nested)


def _read_triggers(logical_id: str, kind: str, resource: Node) -> None:
    reading = resource.template.reading
    if kind == "AWS::Lambda::EventSourceMapping":
        with reading.optional("this event source mapping"):
            properties = resource["Properties"]
            if properties["StartingPosition"].value is not None and exists(resource):  # a queue has none
                with resource.accounted(
                    "", *OF_EVERY_RESOURCE, "FunctionName", "DestinationConfig"
                ) as watched:
                    _read_mapping(watched, "EventSourceArn", _function(properties["FunctionName"]))
    elif kind == "AWS::Serverless::Function":
        with reading.optional(f"a part of {logical_id}"):
            for _, member in resource["Properties"]["Events"].entries():
                with reading.optional(f"an event of {logical_id}"):
                    if member()["Type"].value == "DynamoDB" and exists(resource):
                        with member().accounted("", "Type", "FunctionName", "DestinationConfig") as watched:
                            _read_mapping(watched, "Stream", logical_id)


def _function(written: Node) -> str:
    """Return the logical id or the name of a function. The Serverless Framework adds functions that are no resources."""
    match written.value:
        case {"Ref": str(name)} | {"Fn::GetAtt": [str(name), _] | str(name)}:
            name = name.partition(".")[0]
            template = written.template
            if name in template.resources:
                resource = template.resources[name]()
                if resource["Type"].value in ("AWS::Lambda::Alias", "AWS::Lambda::Version"):
                    with template.reading.evaluating((template, "function", name), written.source, name):
                        return _function(resource["Properties"]["FunctionName"])
                if resource["Type"].value not in tuple(STACKS):
                    return name
            elif template.root["Parameters"][name].value is None:
                return name
    return function_name(written.text())


def _construct_ids(logical_id: str, resource: Node) -> list[str]:
    """Return the names that the author of a CDK app knows: the logical id without its hash, and the id of the construct."""
    names = [hashed[1]] if (hashed := re.fullmatch(r"(.+)[0-9A-F]{8}", logical_id)) else []
    if isinstance(path := resource["Metadata"]["aws:cdk:path"].value, str):
        names.append(path.removesuffix("/Resource").rpartition("/")[2])
    return names


def _read_mapping(mapping: Node, stream: str, function: str) -> None:
    template, properties = mapping.template, mapping["Properties"]
    table = table_of_stream(properties[stream].evaluate())
    if table is None:
        unwatched(mapping.value)  # its source is another service
        return
    names = [function]
    if function in template.resources:
        resource = template.resources[function]()
        names += _construct_ids(function, resource)
        with suppress(Unresolved):  # the logical id is enough to name it
            names += filter(None, [resource["Properties"]["FunctionName"].evaluate()])
    settings = {name: properties[name].setting() for name in TRIGGER_SETTINGS}
    find = partial(declared_function, template, function)
    add_trigger(template.reading, properties.source, table, map(str, names), settings, find)
