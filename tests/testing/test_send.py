"""`ThreadCluster.send`: HTTP requests without a socket."""

import http.client
import json
import multiprocessing
from concurrent.futures import ThreadPoolExecutor

import pytest

from trinamo.testing import cluster_in_thread

TABLE = {
    "TableName": "notes",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def request(operation, **parameters):
    headers = {
        "X-Amz-Target": f"DynamoDB_20120810.{operation}",
        "Content-Type": "application/x-amz-json-1.0",
        "X-Amz-Date": "20300101T000000Z",
        "Authorization": "AWS4-HMAC-SHA256 Credential=k/20300101/us-east-1/dynamodb/aws4_request,"
        " SignedHeaders=host, Signature=" + "0" * 64,
    }
    return "POST", "/", headers, json.dumps(parameters).encode()


def put(key, **more):
    return request("PutItem", TableName="notes", Item={"id": {"S": key}, **more})


def keys(cluster):
    return {item["id"]["S"] for item in cluster.request("Scan", {"TableName": "notes"})["Items"]}


@pytest.fixture(scope="module")
def running():
    with cluster_in_thread() as running:
        yield running


@pytest.fixture
def cluster(running):
    running.reset()
    running.request("CreateTable", TABLE)
    return running


@pytest.mark.parametrize(
    "sent",
    [
        put("a"),
        put("large", text={"S": "x" * 300_000}),
        request("GetItem", TableName="missing", Key={"id": {"S": "a"}}),
        request("Nothing"),
        ("POST", "/", {**put("a")[2], "Origin": "http://pages.example"}, b"{}"),
        ("POST", "/", {**put("a")[2], "Expect": "100-continue"}, b" " * 200_000 + put("a")[3]),
        ("GET", "/", {}, b""),
        ("HEAD", "/", {}, b""),
        ("GET", "/_trinamo/faults?x=1", {}, b""),
    ],
    ids=["put", "large", "error", "unknown", "browser", "expect", "health", "head", "control"],
)
def test_the_answer_is_that_of_the_port(cluster, sent):
    method, target, headers, body = sent
    connection = http.client.HTTPConnection(cluster.url.removeprefix("http://"))
    connection.request(method, target, body, headers)
    response = connection.getresponse()
    expected = {name.lower(): value for name, value in response.getheaders()}
    expected_body = response.read()
    connection.close()

    cluster.send("GET", "/", {}, b"")  # only a connection that is open already can take the fast path
    answer = cluster.send(*sent)

    assert (answer.status, answer.body) == (response.status, expected_body)
    for differing in ("date", "x-amzn-requestid"):
        expected[differing] = answer.headers[differing]
    assert answer.headers == expected


@pytest.mark.slow
def test_a_body_over_16_mb_is_refused(cluster):
    assert cluster.send(*put("a")[:3], b" " * (17 << 20)).status == 413
    assert cluster.send(*put("a")).status == 200


def test_a_failed_condition_and_a_closed_connection_do_not_disturb_the_next_request(cluster):
    once = request(
        "PutItem", TableName="notes", Item={"id": {"S": "a"}}, ConditionExpression="attribute_not_exists(id)"
    )
    last = ("POST", "/", {**once[2], "Connection": "close"}, put("b")[3])
    sent = [put("c"), once, once, last, put("d"), put("e")]
    assert [cluster.send(*each).status for each in sent] == [200, 200, 400, 200, 200, 200]
    assert keys(cluster) == set("abcde")


def test_a_line_break_in_a_header_is_refused(cluster):
    with pytest.raises(ValueError, match="line break"):
        cluster.send("GET", "/", {"X-Note": "a\r\nOrigin: b"}, b"")


def test_a_lost_answer_resets_the_connection_after_the_write(cluster):
    cluster.faults.drop_reply(table="notes")
    with pytest.raises(ConnectionResetError):
        cluster.send(*put("a"))
    cluster.faults.clear()
    assert keys(cluster) == {"a"}


def test_a_delay_beyond_the_timeout_is_a_timeout(cluster):
    cluster.faults.delay(ms=30_000, table="notes")
    with pytest.raises(TimeoutError):
        cluster.send(*put("a"), timeout=0.001)
    assert cluster.send(*request("ListTables")).status == 200


@pytest.mark.slow
def test_threads_send_at_the_same_time(cluster):
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda number: cluster.send(*put(str(number))), range(40)))
    assert {answer.status for answer in answers} == {200}
    assert len(keys(cluster)) == 40


@pytest.mark.slow
def test_a_stopped_cluster_refuses_the_connection():
    with cluster_in_thread() as stopped:
        pass
    with pytest.raises(ConnectionRefusedError):
        stopped.send("GET", "/", {}, b"")


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_process_reaches_the_cluster_of_its_parent(cluster):
    child = multiprocessing.get_context("fork").Process(target=cluster.send, args=(*put("child"), 30))
    child.start()
    child.join()
    assert (child.exitcode, keys(cluster)) == (0, {"child"})
