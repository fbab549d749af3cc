"""Tables in what Terraform has computed: a state file, and the output of `terraform show -json`, of a state or a plan."""

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, Final

from trinamo.server.init.source import Source
from trinamo.templates.accounting import omission
from trinamo.templates.api_files import region_of_arn
from trinamo.templates.misspellings import Misdeclared
from trinamo.templates.reading import Declaration, Reading, Request
from trinamo.templates.terraform import cloud_control
from trinamo.templates.terraform.additions import ADDITIONS, INDEX, read_addition
from trinamo.templates.terraform.left_out import (
    mark_argument,
    optional_resource,
    required,
    table_of,
)
from trinamo.templates.terraform.plans import Plan
from trinamo.templates.terraform.replicas import REPLICA, read_replica, read_replica_blocks
from trinamo.templates.terraform.resources import (
    ITEM,
    MAPPING,
    TABLE,
    accounted_table,
    is_of_dynamodb,
    read_item,
    read_mapping,
    table_request,
    variables_of,
)
from trinamo.templates.terraform.roles import FUNCTION, KINDS, Resource, Roles
from trinamo.templates.terraform.scaling import SCALING, read_scaling

_OF_SHAPE: Final = ("range_key", "non_key_attributes", "local_secondary_index", "stream_enabled", "ttl")


def is_state(tree: Request) -> bool:
    """Return whether this is a state or a plan."""
    if isinstance(tree.get("planned_values", tree.get("values")), dict) or "format_version" in tree:
        return True
    return (
        isinstance(tree.get("version"), int)
        and "service" not in tree
        and bool(tree.keys() & {"resources", "modules"})
    )


def read_state(reading: Reading, source: Source, tree: Request) -> None:
    """Read the managed resources of a state or plan, modules included. Raises `ValueError`."""
    instances = _flat_instances if "modules" in tree else _instances if "resources" in tree else _shown
    of_roles: list[Resource] = []
    reading.found.roles.append(Roles(of_roles).declared)
    plan = Plan(tree)
    region_of = partial(plan.region, on_unknown=partial(_note_unknown_region, reading, source))
    for place, resource, values in instances(source, tree):
        count = _count_of_used(reading.found)
        kind = resource.get("type") if resource.get("mode") != "data" else None
        if kind == FUNCTION:
            reading.found.environments.append(partial(variables_of, values))
        if kind == TABLE:
            if "planned_values" in tree and "name" not in values:
                raise ValueError(f"{place}: the name of this table is not known before the plan is applied")
            # A state has the warm throughput that AWS reported, which nobody asked for.
            named = values.get("region") or region_of_arn(values.get("arn")) or region_of(resource)
            with accounted_table(reading, place, _without_warm_throughput(values)) as table:
                request = table_request(reading, place, table, {})
                reading.add_table(place, request, reading.region(named))
                read_replica_blocks(reading, place, table, request, reading.region(named))
        elif kind == cloud_control.CC_TABLE:
            region = reading.region(region_of_arn(values.get("arn")) or region_of(resource))
            label = ".".join(str(resource[each]) for each in ("name", "index") if each in resource)
            cloud_control.read_table(reading, place, _without_warm_throughput(values), label, region)
        elif kind in ADDITIONS:
            arn = values.get("arn") or values.get("resource_arn")
            named = values.get("region") or region_of_arn(arn) or region_of(resource)
            if "planned_values" not in tree:
                values = {**values, "warm_throughput": None}
            what = f"this {ADDITIONS[kind][0]}"
            with required(reading, what) if kind == INDEX else optional_resource(reading, what, kind, values):
                read_addition(reading, place, reading.region(named), kind, values)
        elif kind in KINDS:
            name = values.get("function_name") or values.get("name")
            module = str(resource.get("module") or resource.get("address", "").rpartition(f".{kind}")[0])
            label = str(resource.get("name"))
            of_roles.append(
                Resource(module.replace("module.", "") or "root", kind, label, place, values, name)
            )
        elif kind == REPLICA:
            with optional_resource(reading, "this replica", kind, values):
                read_replica(
                    reading, place, values.get("region") or _region_of(values.get("arn")), values, {}
                )
        elif kind == MAPPING and reading.given.wants_triggers:
            with reading.optional("this event source mapping"):
                read_mapping(reading, place, values)
        elif kind == ITEM:
            with reading.optional("this item"):
                read_item(reading, place, values)
        elif kind in SCALING:
            named = values.get("region") or _region_of(values.get("arn")) or region_of(resource)
            with optional_resource(reading, "this auto scaling", kind, values):
                read_scaling(reading, place, reading.region(named), kind, values)
        elif is_of_dynamodb(kind):
            reading.note(f"{place}: this has no effect here; {kind} is left out")
        if _count_of_used(reading.found) > count:
            _note_unknown(reading, place, plan, resource, values)


def _note_unknown_region(reading: Reading, source: Source, provider: str) -> None:
    if "AWS::Region" not in reading.given.parameters:
        reading.note(
            f"{source}: the plan lacks the Region of the provider {provider}; give the module's directory instead"
        )


def _count_of_used(found: Declaration) -> int:
    """A resource adds nothing to this if it is for another service, or is left out with a note of its own."""
    lists = found.tables, found.additions, found.replicas, found.triggers, found.scaling
    return sum(len(each) for each in lists)


def _note_unknown(reading: Reading, place: Source, plan: Plan, resource: Request, values: Request) -> None:
    kind = resource["type"]
    table = str(values["name"]) if kind == TABLE else table_of(reading, values)
    owner = f"table {table}" if kind == TABLE else ""
    unknown = list(plan.unknown_arguments(resource))
    for path in unknown if kind in (TABLE, INDEX) and not reading.is_survey else ():
        if path[0] in _OF_SHAPE or path[-1] in _OF_SHAPE:
            raise Misdeclared(
                f"{place}: {'.'.join(map(str, path))} of table {table} is not known before the plan is applied: "
                "give the module's directory instead"
            )
    reasons = {
        "this is not known before the plan is applied": unknown,
        "this is in a dynamic block, and is either unset or known after apply": list(
            plan.dynamic_arguments(resource)
        ),
    }
    with reading.about(table):
        for reason, paths in reasons.items():
            if paths:
                reading.note(omission([(place, path) for path in paths], owner, reason))
            for path in paths if kind != MAPPING else ():
                mark_argument(reading, kind, path)
        for path in plan.computed_arguments(resource) if kind == TABLE else ():
            mark_argument(reading, kind, path, only_adds=True)


def _region_of(arn: object) -> str | None:
    parts = str(arn).split(":")
    return parts[3] if len(parts) > 3 else None


def _without_warm_throughput(table: Request) -> Request:
    if "arn" not in table:
        return table
    name = (
        "global_secondary_indexes" if "table_name" in table else "global_secondary_index"
    )  # awscc's, or aws's
    indexes = [{**index, "warm_throughput": None} for index in table.get(name) or ()]
    return {**table, "warm_throughput": None, name: indexes}


def _instances(source: Source, tree: Request) -> Iterator[tuple[Source, Request, Request]]:
    for number, resource in enumerate(tree["resources"]):
        for at, instance in enumerate(resource.get("instances", ())):
            if "deposed" not in instance:
                yield (
                    source.at("resources", number, "instances", at),
                    resource,
                    instance.get("attributes", {}),
                )


def _flat_instances(source: Source, tree: Request) -> Iterator[tuple[Source, Request, Request]]:
    """Yield the resources of a state of Terraform 0.11 or older."""
    for number, module in enumerate(tree["modules"]):
        for address, resource in module.get("resources", {}).items():
            if address.startswith(("aws_dynamodb_", MAPPING, *SCALING)):
                yield (
                    source.at("modules", number, "resources", address),
                    resource,
                    _nested(resource["primary"]["attributes"]),
                )


def _nested(flat: Mapping[str, str]) -> Any:
    """Return the value of attributes such as `ttl.#` (the length of a list), `ttl.0.enabled` and `tags.%` (that of a map)."""
    if "" in flat:
        return None if flat[""] == "0" else flat[""]  # 0 stands for a number that is not set
    if "%" in flat:
        return {key: value for key, value in flat.items() if key != "%"}
    groups: dict[str, dict[str, str]] = {}
    for path, value in flat.items():
        name, _, rest = path.partition(".")
        groups.setdefault(name, {})[rest] = value
    found = {name: _nested(group) for name, group in groups.items() if name != "#"}
    return list(found.values()) if "#" in flat else found


def _shown(source: Source, tree: Request) -> Iterator[tuple[Source, Request, Request]]:
    member = "planned_values" if "planned_values" in tree else "values"
    modules = [(source.at(member, "root_module"), tree.get(member, {}).get("root_module", {}))]
    while modules:
        source, module = modules.pop()
        children = enumerate(module.get("child_modules", []))
        modules += [(source.at("child_modules", number), child) for number, child in children]
        for number, resource in enumerate(module.get("resources", [])):
            yield source.at("resources", number, "values"), resource, resource.get("values", {})
