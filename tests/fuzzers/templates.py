"""What must hold for every template: it gives tables, or one line that names the file."""

from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial


def tables_of(path, content):
    path.write_bytes(content)
    return read_initial([path], Given({}, wants_triggers=True)).tables


def check_any(path, content):
    try:
        tables_of(path, content)
    except ValueError as error:
        message = str(error)
    else:
        return "accepted"
    assert "\n" not in message, (message, content)
    assert str(path.parent) in message, (message, content)
    return "rejected"


def check_name(path, content, expected):
    names = [table.name for table in tables_of(path, content)]
    assert names == [expected], (names, expected, content)
    return "exact"
