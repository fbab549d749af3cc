"""Only the gate can write, and only to the target of one gesture."""

import re

import pytest

from console.user import HOME, User
from trinamo.access.operations import ROWS, OperationEffect
from trinamo.console.pages import ASSETS

# Runs `body` as the handler of a click on a button, and returns its error or "sent".
IN_A_CLICK = """
const { ALL_ITEMS, write } = await import("/console/gate.js");
const place = (await import("/console/session.js")).presentPlace();
const Key = { id: { S: "k00" } };
const target = { place, table: "orders", requests: ["DeleteItem", "BatchWriteItem"], keys: [Key] };
const remove = (writer, more) => writer.call("DeleteItem", { TableName: "orders", Key, ...more });
const ended = await new Promise((resolve) => {
  const button = Object.assign(document.createElement("button"), { onclick: (event) => resolve({ it: (async () => { %s })() }) });
  button.click();
});
return ended.it.then(() => "sent", (error) => error.message);
"""


def modules_with(pattern):
    return {path.name for path in ASSETS.glob("*.js") if re.search(pattern, path.read_text(encoding="utf-8"))}


def test_only_the_gate_and_the_readers_reach_the_network():
    assert modules_with(r"\b(fetch|XMLHttpRequest|sendBeacon|WebSocket|EventSource|Worker)\b|\bimport\(") == {
        "transport.js"
    }
    assert modules_with(r'"[^"]*transport\.js"') == {"api.js", "gate.js"}
    readers = (ASSETS / "api.js").read_text(encoding="utf-8")
    assert re.findall(r"sendControl\(\w+, (\S+),", readers) == ['"GET"']
    assert readers.count("sendOperation(") == 1
    assert modules_with(r"dispatchEvent\(new \w*Event\(\"(click|keydown|submit)") == set()


@pytest.mark.slow
def test_the_readers_send_no_operation_that_may_write(browser, server):
    browser.open(f"{server.url}/#/cluster")
    requests = [
        [name, {"Statement": "x"}] for name, row in ROWS.items() if row.effect is not OperationEffect.NONE
    ]
    reads = tuple(f"application-autoscaling:{verb}" for verb in ("Describe", "Get", "List"))
    requests = [each for each in requests if not each[0].startswith(reads)]
    statements = [
        "DELETE FROM t",
        "/* SELECT */ DELETE FROM t",
        "-- a\rFROM t WHERE a = 1 SET b = 2",
        '"SELECT"',
        "selected",
    ]
    requests += [["ExecuteStatement", {"Statement": text}] for text in statements]
    script = """
        const { call } = await import("/console/api.js");
        return Promise.all(arguments[0].map((request) => call(...request).catch((error) => error.message)));"""
    assert len(requests) > 30
    assert browser.script(script, requests) == [
        f"{name} may write, so it must pass the gate." for name, _ in requests
    ]


REJECTED = {
    "return write(undefined, target, remove)": "needs a gesture",
    "return write(new MouseEvent('click'), target, remove)": "needs a gesture",
    "await new Promise((go) => setTimeout(go)); return write(event, target, remove)": "needs a gesture",
    "write(event, target, () => {}); return write(event, target, remove)": "needs a gesture",
    "return write(event, { ...target, place: { ...place } }, remove)": "needs a fixed place",
    "return remove(await write(event, target, (writer) => writer))": "You stopped it",
    "return write(event, target, (writer) => remove(writer, { TableName: 'orders_copy' }))": "another target",
    "return write(event, target, (writer) => remove(writer, { Key: { id: { S: 'k01' } } }))": "another target",
    "return write(event, target, (writer) => writer.writeAll([{ DeleteRequest: { Key: { id: { S: 'k01' } } } }]))": "another target",
    "return write(event, target, (writer) => writer.call('DeleteTable', { TableName: 'orders' }))": "did not ask",
    "return write(event, target, (writer) => writer.control('POST reset'))": "did not ask",
    "return write(event, { place, requests: ['ExecuteStatement'], statement: 'a' }, (writer) => writer.call('ExecuteStatement', { Statement: 'b' }))": "another target",
}


@pytest.mark.slow
def test_a_writer_serves_one_gesture_and_one_target_once(browser, server):
    user = User(browser, server)
    user.visit()
    for body, reason in REJECTED.items():
        assert reason in browser.script(IN_A_CLICK % body), body
    user.check()
    twice = "return write(event, target, async (writer) => { await remove(writer); await remove(writer) })"
    assert "did not ask" in browser.script(IN_A_CLICK % twice)
    del user.expected[HOME]["orders"]["k00"]
    user.check()
