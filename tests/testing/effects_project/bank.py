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
