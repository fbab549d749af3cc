"""Files as trees: JSON, YAML with CloudFormation's tags, and JavaScript that only exports a literal.

The suffix decides which it is, or else the content. A tree has at most `DEPTH_MAX` levels, and aliases add at most
`ALIASED_MAX` values to it.
"""

import functools
import io
import json
import operator
import re
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from typing import IO, Any, Final

import orjson

from trinamo.base.nesting import is_deeper
from trinamo.server.init.source import Source, Unbounded, UnknownFormat
from trinamo.templates.syntax_errors import syntax_error

DEPTH_MAX: Final = 100  # an item has 32 levels, which are 64 in DynamoDB's JSON
ALIASED_MAX: Final = 100_000
FILE_BYTES_MAX: Final = 256 << 20

_CHARACTERS_OF_A_VALUE: Final = 100
_JSON: Final = (".json", ".tfstate")
_YAML: Final = (".yaml", ".yml")
_OF_PLANS: Final = ("", ".tfplan", ".plan", ".out", ".binary")
_PROGRAMS: Final = (".js", ".cjs", ".mjs", ".ts", ".py", ".java", ".go", ".cs", ".rb", ".sh")
_EXPORT: Final = re.compile(r"^[ \t]*(?:module\.exports\s*=|export\s+default\b)", re.MULTILINE)
_JAVASCRIPT: Final = re.compile(
    r"""(?P<comment>//[^\n]*|/\*.*?(?:\*/|\Z))
      | "(?>[^"\\\n]++|\\.)*+"?
      | '(?P<single>[^'"\\\n]*)' | `(?P<template>[^`"\\\n$]*)`
      | (?P<word>[\w$]+)(?P<colon>\s*:)?""",
    re.VERBOSE | re.DOTALL,
)
_LONG_NUMBER: Final = re.compile(r"[0-9.]{16}")
_LAST_COMMA: Final = re.compile(r'("(?>[^"\\\n]++|\\.)*+"?)|,(?=\s*[]}])')


def read_bounded(file: IO[bytes], path: Path) -> bytes:
    """Return the content of a file of `--init`. Raises `Unbounded`."""
    pieces, size = [], 0
    while piece := file.read(1 << 20):  # one read would reserve the whole limit
        pieces.append(piece)
        size += len(piece)
        if size > FILE_BYTES_MAX:
            raise Unbounded(
                f"{path}: this file is larger than {FILE_BYTES_MAX >> 20} MiB; `trinamo import` accepts any size"
            )
    return b"".join(pieces)


def read_source(path: Path) -> Source:
    """Return the text of a file. Raises `ValueError` with one line."""
    try:
        with path.open("rb") as file:
            content = read_bounded(file, path)
    except OSError as error:
        raise ValueError(f"{path}: {error.strerror}") from error
    # Messages need the text too. JSON and YAML define the same rule for its encoding, which `json.loads` has for bytes.
    is_data = path.suffix.lower() in (*_JSON, *_YAML, ".template")
    encoding = json.detect_encoding(content) if is_data else "utf-8-sig"
    try:
        return Source(str(path), io.TextIOWrapper(io.BytesIO(content), encoding).read())
    except UnicodeDecodeError as error:
        line = error.object[: error.start].decode(error.encoding, "replace").count("\n") + 1
        plan = ", or for a Terraform plan give the output of `terraform show -json`"
        remedy = "save the file as UTF-8" + plan * (path.suffix.lower() in _OF_PLANS)
        raise ValueError(f"{path}:{line}: this is not UTF-8: {remedy}") from None


def parse(source: Source, *, yaml_1_2: bool = False) -> Any:
    """Return the tree of a file. In YAML 1.2, `yes`, `no`, `on` and `off` are texts. Raises `ValueError` with one line."""
    suffix = Path(source.name).suffix.lower()
    if suffix in _YAML:
        return _parse_yaml(source, yaml_1_2)
    if suffix in _PROGRAMS or (suffix not in _JSON and _EXPORT.search(source.text)):
        return _parse_program(source)
    if suffix in _JSON or source.text.lstrip().startswith(("{", "[", "//", "/*")):
        return parse_json(source)
    return _parse_yaml(source, yaml_1_2)


def parse_json(source: Source) -> Any:
    """Return the tree of JSON, which may have comments, as `tsconfig.json` has. Raises `ValueError` with one line."""
    try:
        return _load_json(source, source.text)
    except orjson.JSONDecodeError as error:
        try:
            return _load_json(source, _as_json(source.text))
        except orjson.JSONDecodeError:
            raise syntax_error(source, error.lineno, f"this is not JSON: {error}") from None


def _load_json(source: Source, text: str) -> Any:
    try:
        tree = orjson.loads(text)
    except orjson.JSONDecodeError as error:
        if "recursion" in error.msg or "depth" in error.msg:
            raise too_deep(source.name) from None
        raise
    if is_deeper(tree, DEPTH_MAX):
        raise too_deep(source.name)
    return tree


def with_digits(source: Source, tree: Any) -> Any:
    """Return the tree at a place of a JSON file again, with all digits of the numbers that a float would round."""

    def number(text: str) -> float | Decimal:
        return float(text) if Decimal(repr(float(text))) == Decimal(text) else Decimal(text)

    with suppress(ValueError, ArithmeticError):  # YAML keeps the digits itself, and an object has no text
        if _LONG_NUMBER.search(source.text):
            whole = json.loads(_as_json(source.text), parse_float=number)
            return functools.reduce(operator.getitem, source.path, whole)
    return tree


def too_deep(place: object) -> Unbounded:
    """Return the error for values or references that are nested too deeply."""
    return Unbounded(f"{place}: this is nested too deeply")


def _parse_program(source: Source) -> Any:
    try:
        return _load_json(source, _exported(_as_json(source.text)))
    except orjson.JSONDecodeError:
        path = Path(source.name)
    if path.name.startswith("serverless."):
        advice = "give the output of `serverless print`"
    elif re.search(r"aws[-_.]cdk|awscdk|Amazon\.CDK", source.text):
        advice = "run `cdk synth`, and give the directory cdk.out"
    elif "module.exports" in source.text or "export default" in source.text:
        advice = (
            f"convert it to JSON with node -e \"import('./{path.name}').then(async ({{default: c}}) => "
            "console.log(JSON.stringify(await (typeof c == 'function' ? c() : c))))\""
        )
    else:
        advice = "give its CreateTable requests as JSON, or the output of `aws dynamodb describe-table`"
    raise UnknownFormat(f"{path}: this is a program, which Trinamo does not run: {advice}")


def _exported(text: str) -> str:
    """Return what a module exports, directly or as its only constant. Line breaks stay where they are."""
    before, *after = _EXPORT.split(text.replace('"use strict";', "", 1).rstrip("; \t\n"), maxsplit=1)
    name = "".join(after).strip()
    constant = re.compile(rf"(?:const|let|var) +{name} *=") if name.isidentifier() else None
    return before + "".join(after) if constant is None else constant.sub("", before, count=1).rstrip("; \t\n")


def _as_json(text: str) -> str:
    """Return a literal of JavaScript without comments and last commas, and with JSON's quotes."""

    def replace(match: re.Match[str]) -> str:
        if match["comment"]:
            return "\n" * match[0].count("\n")
        quoted = match["word"] if match["colon"] else match["single"] or match["template"]
        if quoted is None and match[0] != "''":
            return match[0]
        return f'"{quoted or ""}"{match["colon"] or ""}'

    return _LAST_COMMA.sub(lambda match: match[1] or "", _JAVASCRIPT.sub(replace, text))


def _parse_yaml(source: Source, yaml_1_2: bool) -> Any:
    import yaml  # takes 20 ms, which other starts of `trinamo dev` do not need

    try:
        _check_yaml(source)
        return yaml.load(source.text, _loader(yaml_1_2))
    except Unbounded:
        raise
    except (yaml.YAMLError, ValueError) as error:
        mark = getattr(error, "problem_mark", None)
        line = "" if mark is None else f":{mark.line + 1}"
        reason = getattr(error, "problem", None) or " ".join(str(error).split())
        if "nesting depth" in reason:  # libyaml looks ahead of its events
            raise too_deep(f"{source.name}{line}") from None
        if mark is None:
            raise ValueError(f"{source.name}: this is not YAML: {reason}") from error
        if "another document" in reason:
            raise ValueError(
                f"{source.name}{line}: a second YAML document starts here: give each in a file of its own"
            ) from error
        if re.match(r" *\t", "".join(source.text.split("\n")[mark.line :][:1])):
            reason = "it is indented with a tab"
        raise syntax_error(source, mark.line + 1, f"this is not YAML: {reason}") from error


def _check_yaml(source: Source) -> None:
    """Check the limits on the events of the parser, before anything is built: libyaml builds recursively, in C."""
    import yaml

    sizes: dict[str | None, int] = {}
    opened: list[tuple[str | None, int]] = []  # the anchor of each collection, and the values before it
    values = aliased = 0
    for event in yaml.parse(source.text, yaml.CSafeLoader):
        values += 1
        if isinstance(event, yaml.CollectionStartEvent):
            opened.append((event.anchor, values))
            if len(opened) > DEPTH_MAX:
                raise too_deep(f"{source.name}:{event.start_mark.line + 1}")
        elif isinstance(event, yaml.CollectionEndEvent):
            anchor, before = opened.pop()
            sizes[anchor] = values - before
        elif isinstance(event, yaml.ScalarEvent):
            sizes[event.anchor] = len(event.value) // _CHARACTERS_OF_A_VALUE
            values += sizes[event.anchor]
        elif isinstance(event, yaml.AliasEvent):
            place = f"{source.name}:{event.start_mark.line + 1}"
            if any(anchor == event.anchor for anchor, _ in opened):
                raise Unbounded(f"{place}: the alias {event.anchor} refers to itself")
            values += sizes.get(event.anchor, 0)
            aliased += sizes.get(event.anchor, 0)
            if aliased > ALIASED_MAX:
                raise Unbounded(f"{place}: the aliases expand to more than {ALIASED_MAX:,} values")


@functools.cache
def _loader(yaml_1_2: bool) -> Any:
    import yaml

    class Loader(yaml.CSafeLoader):  # type: ignore[misc]  # yaml ships no types
        """Leaves dates as text, and turns CloudFormation's tags into functions."""

        yaml_implicit_resolvers = {  # noqa: RUF012 - yaml's attribute
            first: [each for each in resolvers if not each[0].endswith((":timestamp", ":value"))]
            for first, resolvers in yaml.CSafeLoader.yaml_implicit_resolvers.items()
        }

    def call(loader: Any, name: str, node: Any) -> dict[str, Any]:
        """Return `{"Ref": "Stage"}` for `!Ref Stage`, and `{"Fn::Sub": …}` for `!Sub …`."""
        if isinstance(node, yaml.ScalarNode):
            value = loader.construct_scalar(node)
        elif isinstance(node, yaml.SequenceNode):
            value = loader.construct_sequence(node, deep=True)
        else:
            value = loader.construct_mapping(node, deep=True)
        return {name if name in ("Ref", "Condition") else f"Fn::{name}": value}

    def number(loader: Any, node: Any) -> Any:
        """Return a number, or its text if the number would be written differently: 007, 1.10, 12:30."""
        if ":" in node.value:  # base 60 takes quadratic time
            return node.value
        value = yaml.CSafeLoader.yaml_constructors[node.tag](loader, node)
        return value if str(value) == node.value else node.value

    def boolean(loader: Any, node: Any) -> Any:
        return {"true": True, "false": False}.get(node.value.lower(), node.value)

    Loader.add_multi_constructor("!", call)
    if yaml_1_2:
        Loader.add_constructor("tag:yaml.org,2002:bool", boolean)
    for kind in ("int", "float"):
        Loader.add_constructor(f"tag:yaml.org,2002:{kind}", number)
    return Loader
