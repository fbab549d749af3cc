"""A user's project whose calls are hard to repeat. Each has a lost update, at a line with the comment `# race`.

It runs with the oldest and the newest supported pytest, moto, PynamoDB and aiobotocore.
"""

DEPOT = """
import asyncio, threading
from concurrent.futures import ThreadPoolExecutor
from multiprocessing.pool import ThreadPool

from pynamodb.attributes import NumberAttribute, UnicodeAttribute
from pynamodb.models import Model

pool = ThreadPoolExecutor(2)


class Bin(Model):
    class Meta:
        table_name, region = "bins", "us-east-1"

    id = UnicodeAttribute(hash_key=True)
    parts = NumberAttribute()


def read(name):
    return {"TableName": "bins", "Key": {"id": {"S": name}}, "ConsistentRead": True}


def more(response, added=1):
    item = response["Item"]
    return {"TableName": "bins", "Item": item | {"parts": {"N": str(int(item["parts"]["N"]) + added)}}}


def in_a_pool(db, name):
    found = pool.submit(db.get_item, **read(name)).result()
    pool.submit(db.put_item, **more(found)).result()  # race


def in_a_thread(db, name):
    thread = threading.Thread(target=db.put_item, kwargs=more(db.get_item(**read(name))))
    thread.start()  # race
    thread.join()


def in_a_map(db, name):
    with ThreadPool(1) as threads:
        (found,) = threads.map(lambda each: db.get_item(**read(each)), [name])
    db.put_item(**more(found))  # race


def with_a_model(db, name):
    found = Bin.get(name, consistent_read=True)
    found.parts += 1
    found.save()  # race


async def in_a_task(aio, name):
    (found,) = await asyncio.gather(aio.get_item(**read(name)))
    await aio.put_item(**more(found))  # race


def from_a_queue(db, name, s3, sqs, queue):
    (message,) = sqs.receive_message(QueueUrl=queue)["Messages"]
    added = int(s3.get_object(Bucket="inbox", Key=message["Body"])["Body"].read())
    s3.delete_object(Bucket="inbox", Key=message["Body"])
    db.put_item(**more(db.get_item(**read(name)), added))  # race
    sqs.send_message(QueueUrl=queue, MessageBody="done")


def with_a_notice(db, name, sqs):
    db.put_item(**more(db.get_item(**read(name))))  # race
    sqs.delete_queue(QueueUrl="notices")


def afterwards(db, name):
    db.put_item(**more(db.get_item(**read(name)), 2))  # race


def before_a_failure(db, name):
    db.put_item(**more(db.get_item(**read(name)), 3))  # race


known = {}


def behind_a_cache(db, name):
    if not known:
        known.update(db.get_item(**read("settings")))
    db.put_item(**more(db.get_item(**read(name)), 5))  # race


def from_a_file(db, name, file):
    db.put_item(**more(db.get_item(**read(name)), int(file.read())))  # race


def for_unittest(db, name):
    db.put_item(**more(db.get_item(**read(name)), 4))  # race
"""

TESTS = """
import asyncio, http.server, io, threading, unittest
from contextlib import ExitStack

import boto3, moto, pytest
from aiobotocore.session import get_session

import depot
from tables import table


def filled(name):
    db = boto3.client("dynamodb", "us-east-1")
    db.create_table(**table("bins"))
    db.put_item(TableName="bins", Item={"id": {"S": name}, "parts": {"N": "1"}})
    return db, name


def mocks():
    stack = ExitStack()
    for name in ["aws"] if hasattr(moto, "mock_aws") else ["dynamodb", "s3", "sqs"]:
        stack.enter_context(getattr(moto, f"mock_{name}")())
    return stack


@pytest.fixture
def bin_(request):
    with mocks():
        yield filled(request.node.name)


@pytest.mark.parametrize("name", ["in_a_pool", "in_a_thread", "in_a_map", "with_a_model", "behind_a_cache"])
def test_call(bin_, name):
    getattr(depot, name)(*bin_)


def test_a_file(bin_):
    depot.from_a_file(*bin_, io.BytesIO(b"6"))


def test_a_task(dynamodb_url):
    async def test():
        async with get_session().create_client("dynamodb", "us-east-1") as aio:
            await depot.in_a_task(aio, "task")

    filled("task")
    asyncio.run(test())


def test_moto_is_restored(bin_):
    s3, sqs = boto3.client("s3", "us-east-1"), boto3.client("sqs", "us-east-1")
    queue = sqs.create_queue(QueueName="work")["QueueUrl"]
    s3.create_bucket(Bucket="inbox")
    for key in "57":
        s3.put_object(Bucket="inbox", Key=key, Body=key)
        sqs.send_message(QueueUrl=queue, MessageBody=key)
    depot.from_a_queue(*bin_, s3, sqs, queue)
    left = sqs.receive_message(QueueUrl=queue, MaxNumberOfMessages=9)["Messages"]
    assert [each["Body"] for each in left] == ["7", "done"]
    assert s3.get_object(Bucket="inbox", Key="7")["Body"].read() == b"7"
    depot.afterwards(*bin_)  # is reached only if the repeats have left no trace


class Queues(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        is_json = self.rfile.read(int(self.headers["Content-Length"])).startswith(b"{")
        with open("received", "a") as file:
            file.write("x")
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"{}" if is_json else b"<a/>")


def test_another_server(bin_):
    with http.server.HTTPServer(("127.0.0.1", 0), Queues) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        sqs = boto3.client("sqs", "us-east-1", endpoint_url=f"http://127.0.0.1:{server.server_port}")
        depot.with_a_notice(*bin_, sqs)
        server.shutdown()


class Functions(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.send_response(200)
        self.end_headers()


def test_a_streamed_response():
    async def test(url):
        async with get_session().create_client("lambda", "us-east-1", endpoint_url=url) as aio:
            await (await aio.invoke(FunctionName="count"))["Payload"].read()

    with http.server.HTTPServer(("127.0.0.1", 0), Functions) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        asyncio.run(test(f"http://127.0.0.1:{server.server_port}"))


def test_that_fails_later(bin_):
    depot.before_a_failure(*bin_)
    raise LookupError("its own failure")


class Case(unittest.TestCase):
    def setUp(self):
        self.enterContext(mocks())
        self.bin = filled("case")

    def test_unittest(self):
        depot.for_unittest(*self.bin)
"""

FILES = {"depot.py": DEPOT, "test_depot.py": TESTS}
