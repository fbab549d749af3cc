"""Exports in JSON and Ion, compressed or not: both readers read what was written, and survive a damaged file."""

import io

import orjson
from amazon.ion import simpleion

from fuzzers.items import check_any, comparable, item, read_by_command, read_by_server
from fuzzers.mutation import damaged, reshaped
from trinamo.formats.compression import compressing
from trinamo.formats.lines import LINE_FORMATS
from trinamo.formats.records import InputFormat


def check(random, directory):
    items = [{"id": {"S": "a"}} | item(random) for _ in range(random.randint(1, 3))]
    name, kind = random.choice((("DYNAMODB_JSON", "json"), ("ION", "ion")))
    content = b"".join(LINE_FORMATS[name].item(orjson.dumps(each)) for each in items)
    format_ = InputFormat(name, random.choice(("NONE", "NONE", "GZIP", "ZSTD")))
    if kind == "ion" and random.random() < 0.4:
        values = simpleion.loads(content, single_value=False)
        content = simpleion.dumps(values, binary=True, sequence_as_stream=random.random() < 0.5)
    if random.random() < 0.3:
        content = compressed(content, format_)
        assert comparable(read_by_server(content, format_)) == comparable(items), (items, content)
        assert comparable(read_by_command(content, kind)) == comparable(items), (items, content)
        return "exact"
    if kind == "json" and random.random() < 0.4:
        return check_any(
            compressed(orjson.dumps(reshaped(random, {"Item": items[0]})), format_), format_, kind
        )
    if random.random() < 0.2:
        return check_any(damaged(random, compressed(content, format_)), format_, kind)
    return check_any(compressed(damaged(random, content), format_), format_, kind)


def compressed(content, format_):
    if format_.compression == "NONE":
        return content
    file = io.BytesIO()
    with compressing(file, format_.compression) as writer:
        writer.write(content)
    return file.getvalue()
