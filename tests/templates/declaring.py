"""Writes projects, and reads the tables that they declare."""

import json
import textwrap

import pytest

from trinamo.model.requests.shapes import read_request
from trinamo.model.tables.create_table import CREATE_TABLE, table_spec
from trinamo.templates import Given
from trinamo.templates.initial_data import read_initial

KEYED = {
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "isbn", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "isbn", "KeyType": "HASH"}],
}
KEYS = json.dumps(KEYED)[1:-1]
"""The same members, for an object of YAML in braces."""
HCL_KEYS = 'hash_key = "isbn"\nbilling_mode = "PAY_PER_REQUEST"\nattribute {\nname = "isbn"\ntype = "S"\n}'


def resource(name, **properties):
    return {"Type": "AWS::DynamoDB::Table", "Properties": {"TableName": name, **KEYED, **properties}}


class Project:
    """Files in a directory. In a text, KEYS stands for the key of a table; all else is written as JSON."""

    def __init__(self, directory, files):
        self.directory = directory
        self.main = directory / next(iter(files))
        for name, content in files.items():
            path = directory / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if isinstance(content, str):
                content = (
                    textwrap.dedent(content).replace("KEYS\n", f"{HCL_KEYS}\n").replace("KEYS}", f"{KEYS}}}")
                )
            elif not isinstance(content, bytes):
                content = json.dumps(content, indent=1)
            path.write_bytes(content if isinstance(content, bytes) else content.encode())

    def read(self, path=None, environment=None, **parameters):
        """Read the first file, or another path. All requests must be valid."""
        given = Given(parameters, environment or {}, wants_triggers=True)
        initial = read_initial([self.main if path is None else self.directory / path], given)
        for table in initial.tables:
            table_spec(read_request(CREATE_TABLE, json.loads(json.dumps(table.creation))))
        initial.notes[:] = [note.replace(f"{self.directory}/", "") for note in initial.notes]
        return initial

    def names(self, path=None, **parameters):
        return [table.name for table in self.read(path, **parameters).tables]

    def refusal(self, path=None, **parameters):
        with pytest.raises(ValueError) as refusal:
            self.read(path, **parameters)
        assert "\n" not in str(refusal.value)
        return str(refusal.value).replace(f"{self.directory}/", "")


def tags_of(table):
    return {tag["Key"]: tag["Value"] for tag in table.creation.get("Tags", ())}


def triggers_of(initial):
    return [(trigger.table, trigger.names, trigger.settings) for trigger, _ in initial.triggers]
