"""An adapter that reports side effects, on top of the client in `shop/adapter.py` (docs/design/adapters.md).

It watches nothing: code declares each effect with `effect`. If `ADAPTER` has `repeats`, it also repeats single calls.
What happens is appended to the file `log`. All tests share one sandbox, as those of a JavaScript file do.
"""

import json
import os
import sys
import threading
from pathlib import Path
from urllib.parse import urlencode

import adapter
from adapter import control

REPEATS = "TRINAMO_REPEAT_CALLS" in os.environ
_test = {"name": "", "effects": [], "calls": {}}
_thread = threading.local()


class Stopped(BaseException):
    pass


def log(kind, value=""):
    with open("log", "a") as file:
        print(json.dumps([os.environ["TRINAMO_RUN"], _test["name"], kind, value]), file=file)


def listed(variable):
    return json.loads(Path(os.environ[variable]).read_text()) if variable in os.environ else None


def effect(text, allowed=False, owner=None):
    """Have a side effect, unless it must be stopped. `owner` is the suite whose hook has it."""
    allowed |= "TRINAMO_ALLOW_EFFECTS" in os.environ
    call, order = getattr(_thread, "call", {}), getattr(_thread, "order", None)
    guarded = listed("TRINAMO_GUARD_EFFECTS")
    is_made_up = order["is_made_up"] if order else _test["name"] in (guarded or ())
    stopped = (order is not None or guarded is not None) and (is_made_up or not allowed)
    report = {"effect": text, "in_call": bool(call), "allowed": allowed, "stopped": stopped, "at": "app.py:1"}
    if owner:
        control("POST", "chaos/effects", test=owner, effects=[report])
    elif not order:
        _test["effects"].append(report | call)
    log("stopped" if stopped else "effect", text)
    if stopped:
        raise Stopped({"abandoned": "made up" if allowed else "effects", "effect": text} | call)


def call(function, *arguments, obstacle=""):
    """Make a call from a test into the code under test."""
    number = f"{_test['name']} {len(_test['calls'])}"
    own = {"call": number, "entry": function.__name__, "origin": f"line {sys._getframe(1).f_lineno}"}
    _test["calls"][number] = own, function, arguments
    _thread.call = own
    try:
        value = function(*arguments)
    finally:
        _thread.call = {}
    if REPEATS:
        effects = [each for each in _test["effects"] if each.get("call") == number]
        offer = own | {"ending": {"value": value}, "has_effects": bool(effects), "abandoned": obstacle}
        if harmful := [each for each in effects if not each["allowed"]]:
            offer |= {"abandoned": "effects", "effect": f"{harmful[0]['effect']} at app.py:1"}
        _obey(control("POST", "chaos/subjects", sandbox=adapter._state["sandbox"], **offer)["id"])
    return value


def _obey(subject):
    while subject and (order := control("POST", f"chaos/subjects/{subject}/next")["order"]):
        threading.Thread(target=_repeat, args=[subject, order]).start()


def _repeat(subject, order):
    _thread.order, (_thread.call, function, arguments) = order, _test["calls"][order["call"]]
    log("repeat", [function.__name__, order["caller"]])
    try:
        result = {"value": function(*arguments)}
    except Stopped as stop:
        [result] = stop.args
    except Exception as error:  # noqa: BLE001  # it is the call's result
        result = {"error": type(error).__name__}
    control("POST", f"chaos/subjects/{subject}/results", run=order["run"], caller=order["caller"], **result)


def _caller():
    frame, fields = sys._getframe(2), {"test": _test["name"], "watches-effects": 1}
    if not (own := getattr(_thread, "call", {})):
        return urlencode(fields | {"test-code": 1})
    fields |= {"call": own["call"], "at": f"app.py:{frame.f_lineno}:{frame.f_code.co_name}"}
    if order := getattr(_thread, "order", None):
        fields |= {"run": order["run"], "caller": order["caller"]}
    return urlencode(fields | {"repeats-calls": int("repeats" in adapter.TELLS)})


def main(tests):
    """Run the tests that the arguments name. A name such as `suite > test` runs the function `test`."""
    adapter._caller = _caller
    wanted, skipped = listed("TRINAMO_TESTS"), listed("TRINAMO_SKIPPED_TESTS") or ()
    sandbox, status = control("POST", "sandboxes", advice=False), 0
    adapter._state.update(key=sandbox["AccessKeyId"], sandbox=sandbox["id"])
    for name in sys.argv[1:]:
        if name in skipped or (wanted is not None and name not in wanted):
            continue
        _test.update(name=name, effects=[], calls={})
        log("test")
        outcome = "passed"
        try:
            tests[name.replace("::", " ").split()[-1]]()
        except (Exception, Stopped) as error:  # noqa: BLE001  # it fails the test
            outcome, status = "failed", 1
            print("FAILED", name, "-", repr(error))
        if _test["effects"]:
            control("POST", "chaos/effects", test=name, effects=_test["effects"])
        control("POST", f"sandboxes/{sandbox['id']}/reset", outcome=outcome, test=name)
    sys.exit(status)
