"""No wait gives up silently: code that limits a wait looks at whether the limit was reached."""

import ast
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[2]
SOURCES = ("runtime", "actors", "client", "tools/trinamo")
# They limit how long faults and clients last, and judge the outcome separately.
SIMULATOR = ("sim/", "selfcheck/simulator/")

# Functions that return whether they completed, and scopes that tell it by `cancelled_caught`.
FUNCTIONS = {"move_on_at", "wait_quietly", "wait_settled"}
SCOPES = {"move_on_at", "move_on_after"}

PAUSE = "a pause that an event may end early"
STATE = "the code after the wait examines the state that it waited for"
RAISES = "the block returns, and the line after it raises an error"
STATUS = "the response shows the status"
EXCUSED = {
    "server/triggers/trigger.py _drain": "a pause between two checks; `drain` warns at its own limit",
    "actor/peers.py _link_again_and_again": "a pause between two attempts, which a greeting ends early",
    "client/network/frames.py _open": RAISES,
    "client/network/frames.py call": STATE,
    "client/network/limits.py call": RAISES,
    "client/network/scheduler.py close": "the connection is closed either way",
    "client/network/sockets.py connect_tcp": "a pause before the next address, which a failure ends early",
    "cluster/catalog_follower.py _refresh": PAUSE,
    "cluster/view.py wait_change_until": PAUSE,
    "gateway/clustered/backups.py _settle": STATUS,
    "gateway/clustered/index_waits.py _wait": STATE,
    "gateway/clustered/jobs.py _settle": STATUS,
    "gateway/clustered/records.py read": STATUS,
    "gateway/clustered/replicas.py _wait": STATE,
    "gateway/memory_budget.py _wait": STATE,
    "node/network_faults.py wait_out_short_pause": STATE,
    "server/nodes/joining.py _ask": STATE,
    "server/nodes/recovery.py _ask_until_answered": STATE,
    "server/triggers/shard_reader.py wait": PAUSE,
    "supervisor/feed/indexer.py _deliver": PAUSE,
    "supervisor/feed/peer_workers.py _send_feed": PAUSE,
    "supervisor/loop/control_loop.py run": PAUSE,
    "supervisor/loop/partition_workers.py run": PAUSE,
    "testing/simulation/driver.py _pass_time": PAUSE,
    "world/tcp.py _accept": STATE,
}


def called(node):
    function = node.func if isinstance(node, ast.Call) else None
    return getattr(function, "attr", None) or getattr(function, "id", None)


def ignores_a_timeout(function):
    nodes = list(ast.walk(function))
    examined = {
        ast.unparse(node.value)
        for node in nodes
        if isinstance(node, ast.Attribute) and node.attr == "cancelled_caught"
    }
    for node in nodes:
        is_discarded = isinstance(node, ast.Expr) and isinstance(node.value, ast.Await)
        if is_discarded and called(node.value.value) in FUNCTIONS:
            return True
        is_scope = isinstance(node, ast.withitem) and called(node.context_expr) in SCOPES
        if is_scope and (node.optional_vars is None or ast.unparse(node.optional_vars) not in examined):
            return True
    return False


def silent_functions(text):
    functions = (ast.FunctionDef, ast.AsyncFunctionDef)
    return [
        each.name
        for each in ast.walk(ast.parse(text))
        if isinstance(each, functions) and ignores_a_timeout(each)
    ]


def test_no_code_ignores_that_a_wait_timed_out():
    """Finish the work, raise an error or log a warning. If the timeout needs none of these, give the reason in EXCUSED."""
    found = set()
    for path in (path for source in SOURCES for path in (ROOT / source).rglob("*.py")):
        name, text = (
            path.relative_to(ROOT).as_posix().partition("trinamo/")[2],
            path.read_text(encoding="utf-8"),
        )
        if not name.startswith(SIMULATOR) and any(each in text for each in FUNCTIONS | SCOPES):
            found |= {f"{name} {function}" for function in silent_functions(text)}
    assert found, "the source was not read"
    assert sorted(found - EXCUSED.keys()) == []


@pytest.mark.parametrize(
    ("body", "is_silent"),
    [
        ("await move_on_at(clock, 1, wait)", True),
        ("if not await move_on_at(clock, 1, wait): warn()", False),
        ("with trio.move_on_after(1): await wait()", True),
        ("with trio.move_on_after(1) as scope: await wait()", True),
        ("with trio.move_on_after(1) as scope: await wait()\n return scope.cancelled_caught", False),
    ],
)
def test_the_check_tells_silent_waits_from_others(body, is_silent):
    assert silent_functions(f"async def f():\n {body}") == (["f"] if is_silent else [])
