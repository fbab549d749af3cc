"""`trinamo backfill --function` with a Python file."""

from pathlib import Path
from typing import ClassVar

import pytest

from cli.calls import output_of
from cli.data.backfill_functions import ITEM, FunctionTests

pytestmark = pytest.mark.slow


class TestPython(FunctionTests):
    file = "2027-add keys.py"
    bodies: ClassVar = {
        "key": """return {"gpk": f"ID#{item['id']}#{item['long']}"}""",
        "in place": """item["lines"][0]["cents"] = item.pop("price") * 100; item.update(share=item["ratio"], big=item["huge"]); return item""",
        "copy": """return {**item, "x": 1}""",
        "shorter copy": """copy = dict(item); copy["x"] = copy.pop("price"); return copy""",
        "copy after delete": """del item["price"]; return {**item, "x": 1}""",
        "nested item": """return {"x": item}""",
        "dropped": """item["price"] *= 100; return {"x": 1}""",
        "dropped deep": """item["lines"][0]["n"] = 1; return {"x": 1}""",
        "repeats": """return {"v": item["v"] + 1}""",
        "new key": """return {"id": "b"}""",
        "text": """return "SET x = 1\"""",
        "float": """return {"x": float(item["long"])}""",
        "product": """return {"x": item["long"] * item["price"]}""",
        "date": """import datetime; return {"x": datetime.date.today()}""",
        "raises": """return {"x": item["none"]}""",
        "exact": """return {"x": item["long"] * 100}""",
        "syntax": "return (",
        "exit": "import os; item['id'] == 'a' and os._exit(3); return {'x': 1}",
        "edits itself": """open(__file__, "w").close(); return {"x": 1}""",
        "large": """return {"x": "x" * 300_000}""",
    }
    failures: ClassVar = {
        "float": "may have been rounded",
        "product": "38 significant digits",
        "date": "DynamoDB cannot store datetime.date(",
        "raises": f"KeyError: 'none' ({file}:2)",
    }

    def source(self, body):
        return f"def backfill(item):\n    {body}\n"

    def test_a_product_keeps_its_38_digits(self):
        self.changed("exact")
        assert self.stored()["x"] == {"N": "123456789012345678901234567890123456.78"}

    def test_the_function_imports_the_project_and_its_sdk_reaches_the_same_server(self):
        Path("model.py").write_text("import boto3\ndb = boto3.client('dynamodb')\n", encoding="utf-8")
        Path("migrations").mkdir()
        body = "import model; return {'x': model.db.list_tables()['TableNames']}"
        Path("migrations/first.py").write_text(self.source(body), encoding="utf-8")
        output_of("backfill", "trades", "--function", "migrations/first.py")
        assert self.stored() == ITEM | {"x": {"L": [{"S": "trades"}]}}
