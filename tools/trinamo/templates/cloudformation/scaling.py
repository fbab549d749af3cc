"""CloudFormation's scalable targets and scaling policies, if they are for DynamoDB."""

from contextlib import suppress
from typing import Final

from trinamo.server.init.unknown import Setting
from trinamo.templates.cloudformation.resources import exists
from trinamo.templates.cloudformation.template import OF_EVERY_RESOURCE, Node
from trinamo.templates.reading import Request, members
from trinamo.templates.scaling import PUT_ACTION, PUT_POLICY, REGISTER, add_scaling
from trinamo.templates.settings import table_in
from trinamo.templates.survey import UNREADABLE

_TARGET: Final = "AWS::ApplicationAutoScaling::ScalableTarget"
SCALING: Final = (_TARGET, "AWS::ApplicationAutoScaling::ScalingPolicy")

_NAMES: Final = ("ResourceId", "ScalableDimension", "ServiceNamespace")


def read_scaling(kind: str, resource: Node) -> None:
    """Read a resource of one of the types `SCALING`, or leave it out with a note."""
    reading = resource.template.reading
    with reading.optional("this auto scaling"):
        try:
            _read_resource(kind, resource)
        except ValueError:
            _mark_unknown(resource)
            raise


def _mark_unknown(resource: Node) -> None:
    reading, table = resource.template.reading, None
    with suppress(*UNREADABLE):
        if (names := _target_of(resource["Properties"])) is None:
            return
        table = table_in(names["ResourceId"])
    with reading.about(table):
        reading.mark_unknown(Setting.SCALING, only_adds=True)


def _read_resource(kind: str, resource: Node) -> None:
    if exists(resource) and (names := _target_of(resource["Properties"])) is not None:
        with resource.accounted("", *OF_EVERY_RESOURCE, *_NAMES, "ScalingTargetId", "RoleARN") as watched:
            reading = resource.template.reading
            with reading.about(table_in(names["ResourceId"])), reading.deciding(Setting.SCALING):
                _read_requests(kind, watched["Properties"], names)


def _read_requests(kind: str, properties: Node, names: Request) -> None:
    template = properties.template

    def add(operation: str, node: Node, request: Request) -> None:
        add_scaling(template.reading, node.source, template.region, operation, request | names)

    def evaluated(*wanted: str) -> Request:
        return {name: properties[name].evaluate() for name in wanted}

    if kind == _TARGET:
        add(REGISTER, properties, evaluated("MinCapacity", "MaxCapacity", "SuspendedState"))
        for action in properties["ScheduledActions"].elements():
            add(PUT_ACTION, action, dict(members(action.evaluate(), action.source)))
    else:
        add(
            PUT_POLICY,
            properties,
            evaluated("PolicyName", "PolicyType", "TargetTrackingScalingPolicyConfiguration"),
        )


def _target_of(properties: Node) -> Request | None:
    """Return the members that name the target of a resource, None if it is of another service."""
    referred = properties["ScalingTargetId"].evaluate()
    if isinstance(referred, str) and referred in properties.template.resources:
        properties = properties.template.resources[referred]()["Properties"]
    elif referred is not None:
        names = dict(zip(_NAMES, str(referred).split("|"), strict=False))
        if "ServiceNamespace" not in names:
            raise ValueError(f"{properties.source}: there is no scalable target {referred}")
        return names if names["ServiceNamespace"] == "dynamodb" else None
    if properties["ServiceNamespace"].evaluate() != "dynamodb":
        return None
    return {name: properties[name].evaluate() for name in _NAMES}
