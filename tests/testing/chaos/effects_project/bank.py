"""An application that is hard on chaos itself. A line with the comment `# race` has a bug that chaos must find."""

import signal
import sqlite3
import subprocess
import threading

lock = threading.Lock()


def read(table, name):
    return table.get_item(Key={"id": name}, ConsistentRead=True)["Item"]


def freeze(table, name):
    """Only a mock keeps it from deleting a file."""
    subprocess.run(["rm", "precious"], check=True)
    table.update_item(
        Key={"id": name}, UpdateExpression="SET phase = :v", ExpressionAttributeValues={":v": "frozen"}
    )


def close(table, name):
    """Two calls of it give the same result in any order, so only a call of `freeze` shows its race."""
    phase = "closed" if read(table, name)["phase"] != "frozen" else "frozen"
    table.update_item(
        Key={"id": name}, UpdateExpression="SET phase = :v", ExpressionAttributeValues={":v": phase}
    )  # race


def close_under_a_lock(table, name):
    with lock:
        phase = "done" if read(table, name)["phase"] != "frozen" else "frozen"
        table.update_item(
            Key={"id": name}, UpdateExpression="SET phase = :w", ExpressionAttributeValues={":w": phase}
        )


def add_under_a_database_lock(table, name, database: sqlite3.Connection):
    with database:
        database.execute("begin exclusive")
        table.put_item(Item={"id": name, "n": read(table, name)["n"] + 1})


def page(table, database):
    found = table.scan(FilterExpression="attribute_exists(id)", Limit=10, ConsistentRead=True)
    database.execute("select 1")
    return found["Items"], found.get("LastEvaluatedKey")


def page_as_a_response(table, database):
    found = table.scan(FilterExpression="attribute_exists(phase)", Limit=10, ConsistentRead=True)
    try:
        database.execute("select 1")
    except sqlite3.Error:
        return {"statusCode": 500}
    return {"statusCode": 200, "next": found.get("LastEvaluatedKey")}


def page_or_reject(table, database):
    found = table.scan(FilterExpression="attribute_exists(n)", Limit=10, ConsistentRead=True)
    database.execute("select 1")
    raise LookupError(found.get("LastEvaluatedKey"))


def work(table, jobs):
    job = jobs.get()
    table.put_item(Item={"id": job, "n": read(table, job)["n"] + 2})  # race


def deposit(table, name):
    table.put_item(Item={"id": name, "n": read(table, name)["n"] + 3})  # race


def with_a_permit(table, permits):
    permits.acquire()
    table.delete_item(Key={"id": "permit"})


def heartbeat(table):
    try:
        table.put_item(Item={"id": "alive"})
    except Exception:  # noqa: BLE001
        signal.raise_signal(signal.SIGKILL)  # it stands for any end that chaos cannot stop


def save(table):
    try:
        table.put_item(Item={"id": "saved"})
    except Exception:  # noqa: BLE001
        return False
    return True


def appraise(table, name):
    """It is correct beside `upgrade`: each outcome is that of one order of the two calls."""
    worth = read(table, name)["level"] * 10
    table.update_item(
        Key={"id": name}, UpdateExpression="SET worth = :v", ExpressionAttributeValues={":v": worth}
    )


def upgrade(table, name):
    item = read(table, name)
    condition = {"ConditionExpression": "#l = :l", "ExpressionAttributeNames": {"#l": "level"}}
    table.put_item(
        Item=item | {"level": item["level"] + 1}, ExpressionAttributeValues={":l": item["level"]}, **condition
    )


def ship(table, name):
    if read(table, name)["step"] == "paid":
        table.update_item(
            Key={"id": name}, UpdateExpression="SET step = :v", ExpressionAttributeValues={":v": "sent"}
        )
        return True
    return False


def withdraw(table, name):
    """`ship` never writes a draft, but a replay of its requests cannot know that."""
    step = read(table, name)["step"].replace("draft", "gone")
    table.update_item(
        Key={"id": name}, UpdateExpression="SET step = :w", ExpressionAttributeValues={":w": step}
    )


def check_and_stamp(table, checked, name):
    read(table, checked)
    table.update_item(
        Key={"id": name}, UpdateExpression="SET stamped = :v", ExpressionAttributeValues={":v": True}
    )
