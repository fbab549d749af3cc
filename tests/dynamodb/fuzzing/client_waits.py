"""`python -m dynamodb.fuzzing.client_waits [ROUNDS]`: how long a client waits for a GetItem while others send costly requests.

The server is a process of `trinamo dev`. Each figure is the longest wait of a round, and the median of the rounds. The last column
is the CPU time that the server has used during a wait, which depends less on other programs. It needs Linux.
"""

import socket
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPResponse

from dynamodb.fuzzing.fuzz_costs import LARGE_ITEMS, TABLE
from dynamodb.fuzzing.loop_delays import FOUND, NUMBERS, update
from trinamo.selfcheck.bench.harness import payload, systems

WAIT_MAX_MS = 50
SETTLING_S = 0.3  # followers apply after the answer


def batch(number, attributes):
    items = [{"pk": {"S": f"{number}-{at}"}, **attributes} for at in range(25)]
    return "BatchWriteItem", {"RequestItems": {TABLE: [{"PutRequest": {"Item": item}} for item in items]}}


CASES = {
    **{name: [request] for name, request in FOUND.items()},
    "a large list equals a value": [update("REMOVE a", NUMBERS, ConditionExpression="l = :v")],
    "a large list is returned": [update("SET a = :v", {"S": "x"}, ReturnValues="ALL_NEW")],
    "twelve batches of 10 MB": [batch(number, {"t": {"S": "x" * 400_000}}) for number in range(12)],
}


class Connection:
    def __init__(self, system):
        self._socket = socket.create_connection((system.host, system.port))

    def ask(self, request):
        self._socket.sendall(request)
        response = HTTPResponse(self._socket)
        response.begin()
        body = response.read()
        assert response.status < 500, body
        return response.status


def render(operation, parameters):
    return payload.render(operation, parameters, "127.0.0.1")


def longest_wait(system, requests):
    """Send requests at once. Return the longest wait of a GetItem meanwhile, and the most CPU time during one, in ms."""
    cpu_clock = ~system.pid << 3 | 2  # as `clock_getcpuclockid` returns it
    probe, get = Connection(system), render("GetItem", {"TableName": TABLE, "Key": {"pk": {"S": "none"}}})
    wait = cpu = 0.0
    with ThreadPoolExecutor(len(requests)) as pool:
        answers = [pool.submit(Connection(system).ask, request) for request in requests]
        end = time.monotonic() + SETTLING_S
        while (began := time.monotonic()) < end:
            used = time.clock_gettime(cpu_clock)
            assert probe.ask(get) == 200
            wait, cpu = max(wait, time.monotonic() - began), max(cpu, time.clock_gettime(cpu_clock) - used)
            if not all(answer.done() for answer in answers):
                end = time.monotonic() + SETTLING_S
            time.sleep(0.002)
        for answer in answers:
            answer.result()
    return wait * 1000, cpu * 1000


def main(rounds=5, arguments=systems.MAIN, cases=CASES):
    table = {
        "TableName": TABLE,
        "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    item = {"pk": {"S": "numbers"}, **LARGE_ITEMS["numbers"]}
    waits = []
    with systems.trinamo(main=arguments) as system:
        setup = Connection(system)
        assert setup.ask(render("CreateTable", table)) == 200
        assert setup.ask(render("PutItem", {"TableName": TABLE, "Item": item})) == 200
        time.sleep(1)  # the server imports its logger
        for name, requests in cases.items():
            rendered = [render(*request) for request in requests]
            taken = [longest_wait(system, rendered) for _ in range(rounds)]
            wait, cpu = map(statistics.median, zip(*taken, strict=True))
            waits.append(wait)
            print(f"{name:36} {wait:5.0f} ms {cpu:5.0f} ms of CPU", flush=True)
    return f"a client waited more than {WAIT_MAX_MS} ms" if max(waits) > WAIT_MAX_MS else None


if __name__ == "__main__":
    sys.exit(main(*map(int, sys.argv[1:])))
