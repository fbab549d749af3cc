"""CSV: the server and the command read what was written, and give items or their own errors for a damaged file."""

import io

from fuzzers.items import check_any, comparable, read_by_command, read_by_server, value
from fuzzers.mutation import damaged, text
from trinamo.formats.records import InputFormat
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_cells import cell_of
from trinamo.item_files.csv_export import write_csv
from trinamo.item_files.csv_files import Dialect


def check(random, directory):
    model = {f"c{text(random)}{at}": value(random, 1) for at in range(random.randint(1, 4))}
    model = {name: each for name, each in model.items() if cell_of(each)}
    items = [
        {"id": {"S": text(random, 1)}} | {name: each for name, each in model.items() if random.random() < 0.8}
        for _ in range(random.randint(1, 4))
    ]
    delimiter, file = random.choice(",;\t|"), io.BytesIO()
    types = write_csv(items, file, Dialect(delimiter, raw=True), ReadOptions(key=("id",)))
    content, format_ = file.getvalue(), InputFormat("CSV", delimiter=delimiter)
    if random.random() < 0.7:
        dialect = Dialect(
            random.choice((None, delimiter)), types, random.random() < 0.2, random.random() < 0.2
        )
        return check_any(damaged(random, content), format_, "csv", dialect)
    as_strings = [{name: {"S": cell_of(each)} for name, each in item.items()} for item in items]
    assert read_by_server(content, format_) == as_strings, content
    assert comparable(read_by_command(content, "csv", Dialect(delimiter, types))) == comparable(items), (
        content
    )
    return "exact"
