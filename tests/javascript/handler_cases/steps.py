"""The steps of the cases, for `trinamo dev` and pytest. steps.test.mjs has the same ones."""

import json
from pathlib import Path


def play(db, runner):
    """Return the calls and the discarded records before and after a replay, and what happens while the code does not load."""
    plan = json.loads(Path("plan.json").read_text())

    def put(table, key):
        db.put_item(TableName=table, Item={"id": {"S": key}})

    def calls():
        items = [each for each in db.scan(TableName="calls")["Items"] if "batches" in each]
        return {each["id"]["S"]: [batch["S"] for batch in each["batches"]["L"]] for each in items}

    def state():
        runner.wait()
        found = [
            [
                record["eventSourceARN"].split("/")[1],
                record["dynamodb"]["Keys"]["id"]["S"],
                each["condition"],
                each["error"],
            ]
            for each in runner.discarded()
            for record in each["records"]
        ]
        return {"calls": calls(), "discarded": found}

    for table, keys in plan["writes"].items():
        for key in keys:
            put(table, key)
    runner.wait_until(lambda: calls().keys() == plan["writes"].keys())
    runner.wait_until(lambda: len(runner.discarded()) == plan["discards_by_retries"])
    runner.advance("1h")
    result = {"failed": state()}
    put("calls", "repaired")
    runner.replay()
    result["replayed"] = state()
    if plan["reloads"]:
        file = Path(plan["file"])
        source = file.read_text()
        file.write_text(source + "\nhalf = (")
        put("load", "a")
        result["load_error"] = runner.load_error()
        file.write_text(source)
        result["loaded"] = state()
    return result
