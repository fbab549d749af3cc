"""Random items, and the readers of the server and of the command."""

import base64
import io
from decimal import Decimal

import orjson

from fuzzers.mutation import text
from trinamo.formats.compression import READ_ERRORS
from trinamo.formats.errors import FileError
from trinamo.formats.records import BadRecord, Records
from trinamo.item_files.changes import ReadOptions, request_size
from trinamo.item_files.csv_files import Dialect
from trinamo.item_files.files import decompressed
from trinamo.item_files.sources import read_file
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.items import encode_item
from trinamo.model.values.numbers import canonical
from trinamo.model.values.validation import read_attributes


def item(random, depth=2):
    return {text(random, 1): value(random, depth) for _ in range(random.randint(0, 4))}


def value(random, depth):
    code = random.choice(("S", "N", "B", "SS", "NS", "BS", "BOOL", "NULL", *(("L", "M") if depth else ())))
    match code:
        case "L":
            return {"L": list(item(random, depth - 1).values())}
        case "M":
            return {"M": item(random, depth - 1)}
        case "BOOL" | "NULL":
            return {code: code == "NULL" or random.random() < 0.5}
    return {code: sorted({scalar(random, code[0]) for _ in range(2)}) if code[1:] else scalar(random, code)}


def scalar(random, code):
    if code == "N":
        digits = random.randrange(10 ** random.randint(1, 38))
        return canonical(f"{random.choice(('', '-'))}{digits}e{random.choice((0, 0, -3, 5, -128, 87))}")
    return text(random) if code == "S" else base64.b64encode(random.randbytes(random.randint(0, 5))).decode()


def comparable(tree, code=""):
    """Return items with numbers instead of their spellings."""
    if isinstance(tree, dict):
        return {name: comparable(each, name) for name, each in tree.items()}
    if isinstance(tree, list):
        return [comparable(each, code) for each in tree]
    return Decimal(tree) if code in ("N", "NS") else tree


def read_by_server(content, format_):
    records = [each for each in Records(io.BytesIO(content), format_) if each is not None]
    return [each if isinstance(each, BadRecord) else each["Item"] for each in records]


def read_by_command(content, kind, dialect=None):
    file = decompressed(io.BytesIO(content))
    changes = list(read_file(file, "file", kind, dialect or Dialect(), ReadOptions(key=("id",))))
    for change in changes:
        request_size(change.write, change.where)
    return [change.write.get("PutRequest", {}).get("Item") for change in changes]


def check_any(content, format_, kind, dialect=None):
    """Check that both readers give items or their own errors, and that the next step can take those items."""
    for each in read_by_server(content, format_):
        if not isinstance(each, BadRecord):
            orjson.dumps(list(each))
            try:
                read = read_attributes(each)
            except ApiError:
                continue
            if read.error is None:
                encode_item(read.tree)
    try:
        read_by_command(content, kind, dialect)
    except (FileError, *READ_ERRORS):
        return "rejected"
    return "accepted"
