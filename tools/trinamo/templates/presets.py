"""The configurations of jest-dynalite, jest-dynamodb and vitest-dynamodb-lite, which are known by their file names.

They are the only programs that Trinamo runs, and only if the user names the file itself. Their tables are test fixtures, so
mistakes that those tools accept are corrected with a note.
"""

import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from os import environ
from pathlib import Path
from typing import Any, Final

from trinamo.server.init.source import Source, UnknownFormat
from trinamo.templates.api_files import add_items
from trinamo.templates.documents import parse, parse_json, read_source
from trinamo.templates.formats import read_tree
from trinamo.templates.reading import Reading, Request
from trinamo.templates.repeated_keys import check_repeated_keys

EVALUATION_MAX_S: Final = 120  # some load the Serverless Framework, or synthesize a CDK app

_NAME: Final = re.compile(r"(jest|vitest)[-.](dynalite|dynamodb)\b.*\.([cm]?[jt]s|json)")
_THROUGHPUT: Final = "ProvisionedThroughput"


def is_preset(path: Path) -> bool:
    return _NAME.fullmatch(path.name) is not None


def read_preset(reading: Reading, path: Path) -> None:
    """Read the tables and their `data`. Raises `ValueError`."""
    source = read_source(path)
    try:
        tree = parse(source)
    except UnknownFormat:
        source, tree = Source(source.name), _evaluate(path, reading.given.environment)
    tables = tree.get("tables") if isinstance(tree, dict) else None
    for number, table in enumerate(tables if isinstance(tables, list) else ()):
        if isinstance(table, dict) and table.keys() >= {"TableName", "KeySchema", "AttributeDefinitions"}:
            place = source.at("tables", number)
            _take_data(reading, place.at("data"), table)
            if fixes := [*_correct_throughput(table), *_correct_definitions(table), *_correct_stream(table)]:
                reading.note(
                    f"{place}: AWS would reject table {table['TableName']}, so {', and '.join(fixes)}"
                )
    read_tree(reading, source, tree)
    check_repeated_keys(source, has_items=bool(reading.found.items))


def _evaluate(path: Path, environment: Mapping[str, str]) -> Any:
    if (node := shutil.which("node")) is None:
        raise ValueError(f"{path}: this file computes its tables, which needs `node` on the PATH")
    # NODE_OPTIONS may name a debugger, or the hook that starts this server.
    variables = {"NODE_ENV": "test", **environ, **environment, "NODE_OPTIONS": ""}
    with tempfile.TemporaryDirectory() as folder:
        result = Path(folder, "result.json")
        try:
            ended = subprocess.run(
                [node, Path(__file__).with_name("evaluate_preset.cjs"), path.resolve(), result],
                cwd=path.parent,
                env=variables,
                stdin=subprocess.DEVNULL,
                capture_output=True,
                timeout=EVALUATION_MAX_S,
                check=False,
            )
        except subprocess.TimeoutExpired:
            raise ValueError(
                f"{path}: this did not return its tables within {EVALUATION_MAX_S} seconds"
            ) from None
        if not result.exists():
            raise ValueError(
                f"{path}: Node.js ended with status {ended.returncode} before this returned its tables"
            )
        tree = parse_json(Source(str(path), read_source(result).text))
    if "error" in tree:
        reason = tree["error"].partition("\n")[0]
        raise ValueError(f"{path}: Node.js cannot evaluate this file: {reason}")
    return tree


def _take_data(reading: Reading, source: Source, table: Request) -> None:
    if rows := table.pop("data", None):
        items = [_marshaled(row).get("M") for row in rows] if isinstance(rows, list) else rows
        add_items(reading, source, table["TableName"], items)


def _marshaled(value: Any) -> Request:
    match value:
        case bool():
            return {"BOOL": value}
        case str():
            return {"S": value}
        case int() | float():
            return {"N": str(value)}
        case list():
            return {"L": [_marshaled(each) for each in value]}
        case {"$typed": dict(typed)}:
            return typed
        case dict():
            return {"M": {name: _marshaled(each) for name, each in value.items()}}
    return {"NULL": True}


def _correct_throughput(table: Request) -> Iterator[str]:
    is_on_demand = table.get("BillingMode") == "PAY_PER_REQUEST"
    if is_on_demand and table.pop(_THROUGHPUT, None):
        yield f"its {_THROUGHPUT} is left out"
    for index in table.get("GlobalSecondaryIndexes") or ():
        if is_on_demand and index.pop(_THROUGHPUT, None):
            yield f"the {_THROUGHPUT} of the GSI {index['IndexName']} is left out"
        elif table.get(_THROUGHPUT) and not index.get(_THROUGHPUT):
            index[_THROUGHPUT] = dict(table[_THROUGHPUT])
            yield f"the GSI {index['IndexName']} gets the table's {_THROUGHPUT}"


def _correct_definitions(table: Request) -> Iterator[str]:
    if "VectorIndexes" in table:  # these use definitions too
        return
    indexes = [*(table.get("GlobalSecondaryIndexes") or ()), *(table.get("LocalSecondaryIndexes") or ())]
    used = {key["AttributeName"] for owner in (table, *indexes) for key in owner["KeySchema"]}
    kept = []
    for definition in table["AttributeDefinitions"]:
        if definition["AttributeName"] in used and definition not in kept:
            kept.append(definition)
        else:
            yield f"the extra definition of {definition['AttributeName']} is left out"
    table["AttributeDefinitions"] = kept


def _correct_stream(table: Request) -> Iterator[str]:
    """Tables that are computed from a template have CloudFormation's form, which lacks StreamEnabled."""
    stream = table.get("StreamSpecification") or {}
    if stream and "StreamEnabled" not in stream:
        stream["StreamEnabled"] = True
        yield "StreamEnabled is set"
    if stream.get("StreamEnabled") and "StreamViewType" not in stream:
        stream["StreamViewType"] = "NEW_AND_OLD_IMAGES"
        yield "its stream gets NEW_AND_OLD_IMAGES"
    elif stream.get("StreamEnabled") is False and stream.pop("StreamViewType", None):
        yield "its StreamViewType is left out"
