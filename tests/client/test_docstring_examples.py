"""The examples in the client's docstrings pass, each after the setup that its reference page shows."""

import ast
import inspect
import re
from pathlib import Path

import pytest

import trinamo.client
import trinamo.testing

PAGE = Path(__file__).resolve().parents[2] / "docs/reference/client.md"
BLOCK = re.compile(r"^```python\n(.*?)^```$", re.DOTALL | re.MULTILINE)


def find_examples():
    public = {name: getattr(trinamo.client, name) for name in trinamo.client.__all__}
    members = {f"{name}.{key}": member for name, each in public.items() for key, member in vars(each).items()}
    methods = {name: member for name, member in members.items() if "._" not in name}
    blocks = {name: BLOCK.findall(inspect.getdoc(each) or "") for name, each in (public | methods).items()}
    return {name: "".join(found) for name, found in blocks.items() if found}


EXAMPLES = find_examples()


def test_the_main_methods_have_an_example():
    of_table = ("create", "get", "put", "update", "delete", "query", "scan", "batch_get", "batch_put")
    assert {"connect", "Client.transaction", *(f"Table.{name}" for name in of_table)} <= EXAMPLES.keys()


@pytest.mark.slow
@pytest.mark.parametrize("name", EXAMPLES)
async def test_an_example_passes(name):
    assert "assert " in EXAMPLES[name]
    async with trinamo.testing.cluster(nodes=1) as cluster, trinamo.client.connect(cluster) as db:
        names = {"db": db}
        for code in BLOCK.search(PAGE.read_text())[1], EXAMPLES[name]:
            code = code.replace("http://127.0.0.1:8000", cluster.url)
            await eval(compile(code, name, "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names)
