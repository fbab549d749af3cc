"""The code, the variables and the settings of a Lambda function in a stack."""

from collections.abc import Callable, Iterator
from functools import partial, reduce
from typing import Any, Final

from trinamo.model.settings.policy_documents import listed
from trinamo.templates.cloudformation.template import Node, Template
from trinamo.templates.reading import LAMBDA_TIMEOUT_S, DeclaredFunction
from trinamo.templates.survey import Code

FUNCTIONS: Final = ("AWS::Lambda::Function", "AWS::Serverless::Function")


def declared_function(template: Template, name: str) -> DeclaredFunction | None:
    """Return the function with this logical ID or name."""
    members = template.resources
    for logical_id in [name] if name in members else members:
        function = members[logical_id]()
        if function["Type"].value not in FUNCTIONS:
            continue
        if name in members or function["Properties"]["FunctionName"].evaluate() == name:
            timeout_s = float(_setting(function, "Timeout") or LAMBDA_TIMEOUT_S)
            with template.reading.lenient():  # the code's bucket does not matter
                code = code_of(function)
            return DeclaredFunction(
                code,
                partial(variables_of_function, function),
                timeout_s,
                name=partial(_setting, function, "FunctionName"),
                memory_mb=partial(_setting, function, "MemorySize"),
                log_level=partial(_setting, function, "LoggingConfig", "ApplicationLogLevel"),
                reading=template.reading,
                role=partial(_role_arn, function, logical_id),
            )
    return None


def _role_arn(function: Node, logical_id: str) -> Any:
    template = function.template
    if not template.mentions_generated_role:
        return None
    written = function["Properties"]["Role"].evaluate()
    return written or template.attribute(f"{logical_id}Role", "Arn", function.source)


def variables_of(written: Node) -> Iterator[tuple[str, Callable[[], Any]]]:
    """Yield the members of an object as an `Environment` does."""
    for name, member in written.entries():
        yield name, partial(lambda node: node().evaluate(), member)


def _sections(function: Node) -> list[Node]:
    """Return where the settings of a function are. The last one wins."""
    has_globals = function["Type"].value == "AWS::Serverless::Function"
    return [function.template.root["Globals"]["Function"]] * has_globals + [function["Properties"]]


def variables_of_function(function: Node) -> Iterator[tuple[str, Callable[[], Any]]]:
    for section in _sections(function):
        yield from variables_of(section["Environment"]["Variables"])


def _setting(function: Node, *path: str) -> Any:
    written = (reduce(Node.__getitem__, path, each) for each in reversed(_sections(function)))
    return next((each.evaluate() for each in written if each.value is not None), None)


def code_of(function: Node) -> Code:
    setting = partial(_setting, function)
    metadata, beside = function["Metadata"], function.template.source.directory
    handler = str(setting("Handler") or (setting("ImageConfig") or {}).get("Command", [""])[0])
    location = (
        metadata["DockerContext"].value or setting("CodeUri") or setting("Code") or setting("ImageUri") or "."
    )
    if asset := metadata["aws:asset:path"].value:
        return Code(handler, beside / asset, is_asset=True)
    if setting("InlineCode") or (isinstance(location, dict) and "ZipFile" in location):
        return Code()
    if isinstance(location, dict):
        copy = beside / f"asset.{str(location.get('S3Key')).removesuffix('.zip')}"
        return Code(handler, copy, is_asset=True) if copy.is_dir() else Code(handler)
    entries = metadata["BuildProperties"]["EntryPoints"].evaluate()
    return Code(handler, beside / location, listed(entries or []))
