"""Finds code that drops the unprocessed items or keys of a batch, or sends them again wrongly.

Chaos *holds* items back: it leaves them out of the batch, and lists them as unprocessed in the response. An *attempt*
is the batch, or a later request of the same operation that has a held item. The first two attempts are held.

The items are *dropped* if the call stops sending them, and does the same as when the response does not mention them. Code
that returns them or raises an error does something else. `remainders.py` says when they are dropped for certain.

The disturbance `_Hold` does that. If the call still sends the items after both holds, the rule checks that it loses
none.

Chaos holds back even the only item of a batch, although DynamoDB itself, and `trinamo dev --chaos`, always process at least
one item.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

import attrs

from trinamo.access.batches import add_unprocessed, has_tables, split_batch
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Harm, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.pages.remainders import graded_by_use
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.plans import Genuine, Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Address, Request, Run, items_written
from trinamo.faults.behaviors import BATCHES, RequestBehavior, fitting
from trinamo.model.requests.errors import ApiError

HOLDS: Final = 2  # so code that tries only once more is found, and a loop of three attempts succeeds


@attrs.frozen
class _Hold(Genuine):
    """Holds back all items of a batch but the first, also when they are sent again.

    A batch of one stands for the larger batches of production, so its only item is held back too.
    """

    address: Address
    silent_at: int | None = None
    """The attempt whose response does not mention the items."""
    in_name_only: bool = False
    """Whether the items are processed although the response says otherwise."""
    keeps_last: bool = False
    """Whether the last item is processed at once, in place of the first."""

    def held(self, request: Request, batch: Request) -> set[tuple[str, int]]:
        """Return the parts of `request` that are held items of the first `batch`, each as its table and its position."""
        parts = batch.accesses[:-1] if self.keeps_last else batch.accesses[1:]
        held = [(each.table, each.attributes) for each in parts or batch.accesses]
        return {
            (part.name, part.position) for part in request.accesses if (part.table, part.attributes) in held
        }

    def attempts(self, run: Run) -> list[Request]:
        """Return the batch, and the later requests that send a held item again."""
        later = run.since(self.address)
        return [each for each in later if each.operation == later[0].operation and self.held(each, later[0])]

    def respond(self, request: Request, run: Run) -> Steps:
        attempts = self.attempts(run)
        if request not in attempts[:HOLDS]:
            return (yield Perform())
        held = self.held(request, attempts[0])
        sent, left = split_batch(request.parameters, lambda *part: part in held)
        sent = request.parameters if self.in_name_only else sent
        answer = (yield Perform(sent)) if has_tables(sent) else {}
        if isinstance(answer, ApiError):
            return answer
        add_unprocessed(request.operation, answer, left)
        # In the attempt `silent_at`, empty the list again, so that the call cannot know of the held items.
        return answer | {_member(request): {}} if len(attempts) == self.silent_at else answer


def _member(batch: Request) -> str:
    """Return the member of the response that lists what is unprocessed."""
    return "UnprocessedKeys" if batch.is_read else "UnprocessedItems"


def checks(call: ExaminedCall) -> Iterator[Check]:
    for batch in call.first_requests():
        for kind in () if batch.error else BATCHES.intersection(fitting(batch)):
            yield Check(kind, batch, partial(_examine, call, batch), batch.amount)


def _examine(call: ExaminedCall, batch: Request) -> Experiment:
    hold = _Hold(batch.address)
    run = yield from call.run(Plan(hold))
    if batch.found and (held := run.find(batch.address)) and len(held.found) == len(batch.found):
        hold = _Hold(batch.address, keeps_last=True)  # only the first key has an item
        run = yield from call.run(Plan(hold))
    attempts = len(hold.attempts(run))
    if 0 < attempts <= HOLDS and (yield from _drops(call, hold, run)):
        return (yield from _dropped(call, batch, hold, run))
    if call.crashes(run):  # no test has run the code that sends them again
        return _verdict(call, batch, run, Harm(shortened(run.result.text), is_certain=True))
    if attempts > HOLDS and (yield from _loses(call, batch, hold)):
        return _verdict(call, batch, run, Harm("lost some when it sent them again", is_certain=True))
    # This call handles unprocessed items. If another call through the same helper drops them, the helper is not to blame.
    call.suite.reading_remainders.add(batch.site)
    return None


def _verdict(call: ExaminedCall, batch: Request, run: Run, harm: Harm) -> Verdict:
    count = len(batch.accesses)
    text = f"{count - 1 or 1} of {count} items came back as {_member(batch)}, and the call {harm.text}"
    return Verdict(batch, text, harm.is_certain, (call.usual, run))


def _dropped(call: ExaminedCall, batch: Request, hold: _Hold, run: Run) -> Trial[Verdict]:
    """The call stops sending the items, and nothing that chaos can see mentions them.

    client.batch_write_item(RequestItems=writes)                   # never taken: confirmed
    backlog.write(json.dumps(send(writes)["UnprocessedItems"]))    # taken: advice
    for _ in range(2): writes = send(writes)["UnprocessedItems"]   # taken, and perhaps saved after the loop: advice
    """
    *earlier, last = hold.attempts(run)
    text = "gave up after one retry" if earlier else "did not send them again"
    is_certain = call.knows_results and not _is_always_empty(call, batch)
    if call.crashes(run):
        return _verdict(call, batch, run, Harm(f"{text}; it {shortened(run.result.text)}", is_certain))
    if call.knows_results:
        text += ", without telling its caller"
    verdict = _verdict(call, batch, run, Harm(text, is_certain))
    # Lower the verdict to advice if the code has taken the items from the last response, since it may have stored them.
    return (yield from graded_by_use(call, verdict, Plan(hold), last, _member(batch)))


def _is_always_empty(call: ExaminedCall, batch: Request) -> bool:
    """Whether a batch read finds no item in any test. No test can then show what the dropped keys cost."""
    return batch.is_read and not batch.found and batch.site not in call.suite.finding_items


def _is_resent_singly(hold: _Hold, run: Run) -> bool:
    """Whether the code sends a held item again with another operation.

    for key in response["UnprocessedKeys"]["orders"]["Keys"]: table.get_item(Key=key)
    """
    batch, *later = run.since(hold.address)
    others = (each for each in later if each.is_read == batch.is_read and each.operation != batch.operation)
    return any(hold.held(each, batch) for each in others)


def _drops(call: ExaminedCall, hold: _Hold, run: Run) -> Trial[bool]:
    """Whether the call drops the held items, now that it has stopped sending them."""
    if not call.knows_results:
        return not _is_resent_singly(hold, run) and (yield from _test_ignores_them(call, hold, run))
    # If the batch finds nothing in any test, dropped keys change no outcome. So an equal outcome does not clear the call.
    may_matter = _is_always_empty(call, hold.attempts(run)[0]) and not _is_resent_singly(hold, run)
    if not may_matter and not (yield from call.compare(Plan(hold))):
        return False  # nothing is missing
    silent = Plan(attrs.evolve(hold, silent_at=len(hold.attempts(run))))
    return (yield from call.is_unnoticed(Plan(hold), silent))


def _test_ignores_them(call: ExaminedCall, hold: _Hold, run: Run) -> Trial[bool]:
    """Whether the test ignores the unprocessed items. This decides if the call's result is unknown.

    A test may fail just because the items are missing. So they are processed, but still listed. If the test fails even
    then, the call has told it about them.
    """
    if run.result.passed:
        return True
    processed = yield from call.run(Plan(attrs.evolve(hold, in_name_only=True)))
    return bool(processed.result.passed)


def _loses(call: ExaminedCall, batch: Request, hold: _Hold) -> Trial[bool]:
    """Whether the call retries until nothing is left, and still ends with less.

    while keys: items, keys = read(keys)  # each attempt replaces the items of the earlier ones
    """
    run = yield from call.run(Plan(hold))
    if run.result.failed:
        return False
    difference = yield from call.compare(Plan(hold))
    if not difference:
        return False
    if batch.is_read:
        return (yield from _returns_less(call, hold, run))
    writes_fewer = len(items_written(run.requests)) < len(items_written(call.usual.requests))
    tells_its_caller = call.knows_results and bool(difference.told)
    return writes_fewer and not tells_its_caller


def _returns_less(call: ExaminedCall, hold: _Hold, run: Run) -> Trial[bool]:
    """Whether a call that has read all keys in the end returns less than usual.

    A result may count the attempts, so its values are not compared with the usual run. They are compared with a run that
    has equally many attempts, but holds other keys.
    """
    # The facts of a run are the single values of its outcome, so fewer facts mean less data.
    if run.result.passed is False or call.noise.facts(run).total() < call.noise.facts(call.usual).total():
        return True
    other = Plan(attrs.evolve(hold, keeps_last=not hold.keeps_last))
    if not (yield from call.compare(Plan(hold), other)):
        return False
    # The items have also come in another order, which may show inside a text. Sorting the characters hides that order.
    return sorted(repr(run.result.value)) != sorted(repr((yield from call.run(other)).result.value))


RULE: Final = Rule(
    checks,
    {
        RequestBehavior.UNPROCESSED_ITEMS: Explanation(
            "a batch is only partly written",
            "If a partition is busy, BatchWriteItem succeeds but skips some writes. The SDKs do not retry those writes.",
            "Resend UnprocessedItems with backoff until none are left, or use an SDK helper that does so. Send 1 to 25"
            " items at a time, without duplicates.",
        ),
        RequestBehavior.UNPROCESSED_KEYS: Explanation(
            "a batch is only partly read",
            "If a partition is busy or the items exceed 16 MB, BatchGetItem succeeds but skips some keys.",
            "Request UnprocessedKeys again with backoff until none are left. Send 1 to 100 keys at a time, without"
            " duplicates.",
        ),
    },
)
