"""Tables and event source mappings in CloudFormation templates, and so in those of SAM, CDK and the Serverless Framework.

Of its sibling packages it may import none.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any, Final

from trinamo.server.init.source import Unbounded, Unresolved
from trinamo.templates.cloudformation.global_tables import (
    CDK_REPLICA,
    read_cdk_replica,
    read_global_table,
)
from trinamo.templates.cloudformation.scaling import SCALING, read_scaling
from trinamo.templates.cloudformation.tables import table_request
from trinamo.templates.cloudformation.template import (
    GLOBAL_TABLE,
    STACKS,
    TABLES,
    Node,
    Template,
)
from trinamo.templates.settings import (
    TRIGGER_SETTINGS,
    add_trigger,
    function_name,
    table_of_stream,
)

__all__ = ["Node", "Template", "read_stack", "variables_of"]


_FUNCTIONS: Final = ("AWS::Lambda::Function", "AWS::Serverless::Function")
_EVALUATED_MACROS: Final = ("AWS::Serverless", "AWS::LanguageExtensions", "AWS::SecretsManager")
_MAY_MAKE_TABLES: Final = re.compile(
    r".*::MODULE|Custom::.*DynamoDBTable|(?i:AWS::DynamoDB::.*)|\{.*", re.DOTALL
)  # the last: a function


def read_stack(template: Template) -> None:
    """Read the resources of a stack, and of the stacks in it. Raises `ValueError`."""
    reading = template.reading
    reading.found.stacks.append(template)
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
    macros = template.tree.get("Transform") or []
    for macro in macros if isinstance(macros, list) else [macros]:
        if not str(macro).startswith(_EVALUATED_MACROS):
            reading.note(
                f"{template.source.at('Transform')}: the macro {macro} only runs on AWS; it is left out"
            )


def _read_resource(logical_id: str, kind: str, resource: Node) -> None:
    template, reading = resource.template, resource.template.reading
    if resource.value is not None and not isinstance(resource.value, Mapping):
        raise ValueError(f"{resource.source}: a resource is an object")
    if kind in _FUNCTIONS:
        reading.found.environments.append(
            lambda: _environment(resource, "Properties") if _exists(resource) else ()
        )
    if kind in TABLES:
        is_included = template.resource is not None or resource.source.name != template.source.name
        with reading.part() if is_included else nullcontext():
            _read_table(logical_id, kind, resource)
    elif kind in STACKS:
        with reading.part():
            _read_nested(logical_id, resource)
    elif kind in SCALING:
        with reading.optional("this auto scaling"):
            if _exists(resource):
                read_scaling(kind, resource["Properties"])
    elif kind == CDK_REPLICA:
        with reading.optional("this replica"):
            if _exists(resource):
                read_cdk_replica(resource)
    elif _MAY_MAKE_TABLES.fullmatch(kind):
        reading.found.skipped.append(f"{resource.source}: this type of resource is not evaluated here")
    elif reading.given.wants_triggers:
        _read_triggers(logical_id, kind, resource)


def _exists(resource: Node) -> bool:
    condition = resource["Condition"]
    return condition.value is None or resource.template.holds(condition)


def _environment(owner: Node, member: str) -> Iterator[tuple[str, Callable[[], Any]]]:
    return variables_of(owner[member]["Environment"]["Variables"])


def variables_of(written: Node) -> Iterator[tuple[str, Callable[[], Any]]]:
    """Yield the members of an object as an `Environment` does."""
    for name, member in written.entries():
        yield name, partial(lambda node: node().evaluate(), member)


def _read_table(logical_id: str, kind: str, resource: Node) -> None:
    template = resource.template
    if not _exists(resource):
        template.reading.note(
            f"{resource['Condition'].source}: {logical_id} is not created: its condition is false"
        )
        return
    name = template.table_name(logical_id)
    if kind == GLOBAL_TABLE:
        read_global_table(name, resource)
    else:
        request = table_request(name, kind, resource["Properties"])
        template.reading.add_table(resource.source, request, template.region)


def _read_nested(logical_id: str, resource: Node) -> None:
    if not _exists(resource):
        return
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
            if properties["StartingPosition"].value is not None and _exists(resource):  # a queue has none
                _read_mapping(properties, "EventSourceArn", _function(properties["FunctionName"]))
    elif kind == "AWS::Serverless::Function":
        with reading.optional(f"a part of {logical_id}"):
            for _, member in resource["Properties"]["Events"].entries():
                with reading.optional(f"an event of {logical_id}"):
                    if member()["Type"].value == "DynamoDB" and _exists(resource):
                        _read_mapping(member()["Properties"], "Stream", logical_id)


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


def _read_mapping(properties: Node, stream: str, function: str) -> None:
    template = properties.template
    table = table_of_stream(properties[stream].evaluate())
    if table is None:
        return
    names = [function]
    if function in template.resources:
        try:
            names += filter(None, [template.resources[function]()["Properties"]["FunctionName"].evaluate()])
        except Unresolved:
            names = [function]  # the logical id is enough to name it
    settings = {name: properties[name].evaluate() for name in TRIGGER_SETTINGS}
    if properties["DestinationConfig"].value is not None:
        template.reading.note(
            f"{properties['DestinationConfig'].source}: a trigger sends nothing to this destination"
        )
    add_trigger(template.reading, properties.source, table, map(str, names), settings)
