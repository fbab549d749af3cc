"""Runs the console's JavaScript snippets in Node, with a stand-in for AWS's SDK, which is not installed."""

import json
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import Any, Final

import pytest

_CLIENT: Final = """
export class PutItemCommand {
  constructor(input) { this.input = input; }
}
export class DynamoDBClient {
  constructor(config) { this.config = config; }
  async send({ input, constructor: { name: command } }) {
    const encoded = (_, value) =>
      value?.type === "Buffer" ? Buffer.from(value.data).toString("base64") : value instanceof Set ? { set: [...value] } : value;
    return JSON.stringify({ config: this.config, command, input }, encoded);
  }
}
console.dir = (text) => console.log(text);
"""
_DOCUMENT_CLIENT: Final = """
import { PutItemCommand } from "@aws-sdk/client-dynamodb";
export class PutCommand extends PutItemCommand {}
export class BatchGetCommand extends PutItemCommand {}
export const DynamoDBDocumentClient = { from: (client) => client };
export const NumberValue = { from: (digits) => ({ digits }) };
"""


def run_javascript(code: str) -> dict[str, Any]:
    """Return the `config` of the client, and the `command` that a snippet sends with its `input`."""
    if shutil.which("node") is None:
        pytest.skip("node is not installed")
    with tempfile.TemporaryDirectory() as folder:
        for name, source in {"client-dynamodb": _CLIENT, "lib-dynamodb": _DOCUMENT_CLIENT}.items():
            package = Path(folder, "node_modules/@aws-sdk", name)
            package.mkdir(parents=True)
            (package / "package.json").write_text('{"type": "module", "exports": "./index.js"}')
            (package / "index.js").write_text(source)
        Path(folder, "snippet.mjs").write_text(code)
        return json.loads(subprocess.check_output(["node", "snippet.mjs"], cwd=folder))
