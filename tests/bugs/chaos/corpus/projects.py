"""Writes a user's project: the functions of one language in `app/`, and a test for each row of the table."""

import json
import re
from pathlib import Path

from bugs.chaos.corpus.model import OWNER, RANDOM, REFUSED, camel_case
from bugs.chaos.corpus.renaming import reworded, scaled

HERE = Path(__file__).parent


def sources(runner):
    return sorted(HERE.glob("python/*.py" if runner == "python" else "javascript/*.js"))


def write_project(folder, runner, table, *, renamed=False):
    def literal(value):
        value = scaled(value) if renamed else value
        return repr(value) if runner == "python" else json.dumps(value)

    files = {f"app/{path.name}": path.read_text() for path in sources(runner)}
    files["template.yaml"] = (HERE / "template.yaml").read_text()
    files |= _python_files(table, literal) if runner == "python" else _javascript_files(table, literal)
    if runner == "jest":
        files |= {name: _as_commonjs(text) for name, text in files.items() if name.endswith(".js")}
    (folder / "app").mkdir()
    for name, text in files.items():
        (folder / name).write_text(reworded(text) if renamed else text)


def _as_commonjs(text):
    """Jest gets CommonJS, so that both module systems are covered. Every line keeps its number."""
    exported = re.findall(r"(?m)^export (?:async )?\w+ (\w+)", text)
    text = re.sub(r"(?m)^import (?:\* as )?(.+) from (.+);", r"const \1 = require(\2);", text)
    return re.sub(r"(?m)^export ", "", text) + f"\nmodule.exports = {{ {', '.join(exported)} }};\n"


def _items(case):
    for item in case.seed:
        item = {"pk": OWNER, "sk": "-"} | item
        yield {name: case.name if value is OWNER else value for name, value in item.items()}


def _calls(case, literal):
    """Yield the class, the function and the source of the arguments of each call."""
    for function, *arguments in (*case.before, (case.function, *case.arguments)):
        class_name, _, name = function.rpartition(".")
        yield class_name, name, ", ".join(map(literal, (case.name, *arguments)))


def _python_files(table, literal):
    lines = [
        "import pytest",
        f"from app import {', '.join(table)}",
        "from app.common import Refused, db",
        "pytestmark = [pytest.mark.dynamodb(tables=['template.yaml']), pytest.mark.usefixtures('dynamodb_url')]",
    ]
    for family, cases in table.items():
        for case in cases:
            lines += [
                "",
                f"def test_{case.name}():",
                *(f"    {line}" for line in _python_test(family, case, literal)),
            ]
    return {"pytest.ini": "[pytest]\n", "app/__init__.py": "", "test_app.py": "\n".join(lines)}


def _python_test(family, case, literal):
    for item in _items(case):
        yield f"db.put_item(TableName={literal(case.table)}, Item={literal(item)})"
    *earlier, call = (
        f"{family}.{class_name}().{name}({arguments})" if class_name else f"{family}.{name}({arguments})"
        for class_name, name, arguments in _calls(case, literal)
    )
    yield from earlier
    if case.returns is REFUSED:
        yield from ("with pytest.raises(Refused):", f"    {call}")
    elif case.returns is RANDOM or case.returns is None:
        yield call
    else:
        yield f"assert {call} == {literal(case.returns)}"


def _javascript_files(table, literal):
    lines = [f'import * as {family} from "./app/{family}.js";' for family in table]
    lines.append('import { db, Refused } from "./app/common.js";')
    for family, cases in table.items():
        for case in cases:
            body = (f"  {line};" for line in _javascript_test(family, case, literal))
            lines += ["", f'test("test_{case.name}", async () => {{', *body, "});"]
    manifest = {
        "trinamo": {"init": "template.yaml"},
        "jest": {"setupFilesAfterEnv": ["trinamo/jest"]},
    }
    return {
        "package.json": json.dumps(manifest),
        "vitest.config.mjs": 'export default { test: { globals: true, setupFiles: ["trinamo/vitest"] } };',
        "app.test.js": "\n".join(lines),
    }


def _javascript_test(family, case, literal):
    for item in _items(case):
        yield f"await db.put({literal({'TableName': case.table, 'Item': item})})"
    *earlier, call = (
        (f"new {family}.{class_name}()" if class_name else family) + f".{camel_case(name)}({arguments})"
        for class_name, name, arguments in _calls(case, literal)
    )
    yield from (f"await {each}" for each in earlier)
    if case.returns is REFUSED:
        yield f"await expect({call}).rejects.toThrow(Refused)"
    elif case.returns is RANDOM or case.returns is None:
        yield f"await {call}"
    else:
        yield f"expect(await {call}).toEqual({literal(case.returns)})"
