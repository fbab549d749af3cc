"""A load test: eight threads call a function at once, and meet conflicts, throttles and lost responses.

    @pytest.mark.dynamodb(tables=[SHOWS], transaction_conflicts=True)
    def test_every_seat_is_sold_once(dynamodb_faults):
        open_show("hamlet", 20)
        outcomes = under_load(dynamodb_faults, lambda number: book("hamlet"), rejections=SoldOut)
        assert count(outcomes, SoldOut) == CALLS - 20

`under_load` fails if a call raises anything but a rejection. The test asserts the invariant, and that each rejection is true.
"""

from concurrent.futures import ThreadPoolExecutor
from threading import Barrier

CALLERS = 8
ROUNDS = 3
CALLS = CALLERS * ROUNDS
FAULTS = ("throttle", "lost_answer", "drop_reply")


def under_load(faults, call, *, operation="TransactWriteItems", rejections=(), rounds=ROUNDS, verbs=FAULTS):
    """Run `call(number)` for each number below `CALLERS * rounds`. Return what each call returned, or its rejection.

    In a round, all callers start together, and each of `verbs` hits one request of `operation`. So even if the same request
    gets all three faults, the last of an SDK's four attempts succeeds.
    """
    start = Barrier(CALLERS)
    errors, outcomes, fired = [], [], set()

    def caller(number):
        start.wait()
        try:
            return call(number)
        except rejections as rejection:
            return rejection
        except Exception as error:  # noqa: BLE001 - it is raised below
            errors.append(error)

    with ThreadPoolExecutor(CALLERS) as threads:
        for first in range(0, CALLERS * rounds, CALLERS):
            injected = {verb: faults.add(verb, operation=operation, count=1) for verb in verbs}
            outcomes += threads.map(caller, range(first, first + CALLERS))
            for verb, fault in injected.items():
                if fault.fired:
                    fired.add(verb)
                faults.remove(fault)
    if errors:
        summary = "\n".join(sorted({repr(error) for error in errors}))
        raise AssertionError(f"{len(errors)} of {len(outcomes)} calls failed:\n{summary}") from errors[0]
    assert fired == set(verbs), f"no {operation} met {sorted(set(verbs) - fired)}"
    return outcomes


def count(outcomes, kind):
    return sum(isinstance(outcome, kind) for outcome in outcomes)
