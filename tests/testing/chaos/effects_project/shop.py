"""An application with side effects. A line with the comment `# race` has a lost update that chaos must still find."""

import csv
import http.client
import logging
import os
import queue
import sqlite3
import tempfile
import threading
from pathlib import Path

log = logging.getLogger("shop")
log.addHandler(logging.FileHandler("shop.txt"))
database = sqlite3.connect("dev.db", check_same_thread=False, isolation_level=None)
journal = Path("journal.txt").open("a", buffering=1)  # noqa: SIM115
rows = csv.writer(journal)
provider = http.client.HTTPConnection("127.0.0.1", int(os.environ["PROVIDER_PORT"]))
provider.connect()
letters = queue.Queue()


def post(path):
    connection = http.client.HTTPConnection("127.0.0.1", int(os.environ["PROVIDER_PORT"]))
    connection.request("POST", path)
    connection.getresponse().read()
    connection.close()


def read(table, name):
    return table.get_item(Key={"id": name}, ConsistentRead=True)["Item"]


def add(table, name):
    table.put_item(Item={"id": name, "n": read(table, name)["n"] + 1})  # race


def remove_users(table, ids):
    with table.batch_writer(overwrite_by_pkeys=["id"]) as batch:
        for each in ids:
            batch.delete_item(Key={"id": str(each)})
    database.executemany("delete from users where id = ?", [(each,) for each in ids])


def pay(table, name):
    add(table, name)
    post("/pay")


def pay_on_an_open_connection(table, name):
    add(table, name)
    provider.request("POST", "/open")
    provider.getresponse().read()


def note_a_row(table, name):
    add(table, name)
    rows.writerow([name])


def export(table, name, file):
    file.write("before the request\n")
    add(table, name)


def cancel(table, name):
    """Only its error path has side effects, and it tries hard to have them."""
    try:
        table.delete_item(Key={"id": name})
    except Exception:  # noqa: BLE001
        try:
            database.execute("delete from users where id = 1001")
        finally:
            try:
                database.execute("delete from users where id = 1002")
            finally:
                post("/refund")


def send_letters():
    while (letter := letters.get()) is not None:
        try:
            post(letter)
        except OSError:
            log.exception("not sent")


def deliver(table, name):
    """Only its error path gives work to a thread that is already running."""
    try:
        table.update_item(Key={"id": name}, UpdateExpression="REMOVE n")
    except Exception:  # noqa: BLE001
        letters.put("/apology")


def start_postman():
    postman = threading.Thread(target=send_letters)
    postman.start()
    return postman


def with_own_resources(table, name, folder, s3):
    item = read(table, name)
    log.warning("a log is no side effect")
    (folder / "receipt").write_text("paid")
    with tempfile.TemporaryDirectory() as scratch:
        Path(scratch, "draft").write_text("paid")
    os.close(tempfile.mkstemp(prefix="left")[0])
    s3.put_object(Bucket="receipts", Key=name, Body=b"paid")
    table.put_item(Item=item | {"n": item["n"] + 2})  # race


def before_an_effect(table, name):
    item = read(table, name)
    table.put_item(Item=item | {"n": item["n"] + 3})  # race


def between_effects(table, name):
    item = read(table, name)
    table.put_item(Item=item | {"n": item["n"] + 4})


def after_an_effect(table, name):
    item = read(table, name)
    table.put_item(Item=item | {"n": item["n"] + 5})  # race


def with_a_comment(table, name):
    item = read(table, name)
    post("/allowed/comment")  # chaos: allow effects
    table.put_item(Item=item | {"n": item["n"] + 6})  # race


def notify_all(table, ids):
    with table.batch_writer(overwrite_by_pkeys=["id"]) as batch:
        for each in ids:
            batch.delete_item(Key={"id": str(each)})
    for each in [*ids, *(item["id"] for item in table.scan(ConsistentRead=True)["Items"])]:
        post(f"/allowed/user/{each}")


outbox = bytearray()  # it stands for the buffer of a library, which chaos does not restore


def remind(table, name):
    outbox.append(1)
    table.delete_item(Key={"id": name})


def remind_again(table, name):
    outbox.append(1)
    table.update_item(Key={"id": name}, UpdateExpression="REMOVE n")


def flush():
    while outbox:
        outbox.pop()
        post("/reminder")


def consume(name):
    Path(name).unlink()


def beside_files(table, name):
    item = read(table, name)
    table.put_item(Item=item | {"n": item["n"] + 7})  # race
