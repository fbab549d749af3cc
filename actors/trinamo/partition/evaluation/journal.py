"""The evaluation of writes in the journal of a strong table (docs/design/strong.md).

1. Only a journal takes such writes, and only while it has two replicas or more. With fewer, the table is ending.
2. The replicas of a strong table take no writes but those that the journal sends them.
3. An item is being changed by a Region from the evaluation of its write until the leader has applied that.
"""

from trinamo.base import ProposalDropped
from trinamo.lsm.layout import STAMP
from trinamo.model.requests.errors import replicated_write_conflict
from trinamo.model.values.items import decode_item
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.evaluation.writes import INDEX_LAGS, evaluate, while_answer_has_room
from trinamo.partition.messages.replication import JournalWrite
from trinamo.partition.messages.requests import WriteError, WriteResult, WriteResults
from trinamo.partition.state.replication import StampItem
from trinamo.partition.state.stamps import journal_stamp, time_of, writer_of
from trinamo.wire import Message


def write_journal(request: JournalWrite, evaluation: Evaluation) -> Message:
    """Evaluate the writes of one Region, each atomically by itself. Raises `ProposalDropped` if the journal is closed."""
    replication = evaluation.replication
    if replication is None or not replication.is_open_journal:
        raise ProposalDropped("the journal accepts no writes")
    if evaluation.lagging_index is not None:
        return WriteResults((_refused(INDEX_LAGS, evaluation.lagging_index),) * len(request.writes))
    # Earlier writes have already taken effect, so the request cannot be postponed.
    decode = evaluation.decoder.decode if len(request.writes) == 1 else decode_item
    results: list[WriteResult] = []
    for each in while_answer_has_room(request.writes, results, evaluation):
        held = evaluation.get(STAMP, each.key)
        if held and evaluation.pending.has(STAMP, each.key) and writer_of(held.data) != request.region:
            conflict = replicated_write_conflict()
            results.append(_refused(conflict.code, conflict.message or ""))
            continue
        result, commands = evaluate(each, evaluation.get, None, decode)
        results.append(result)
        if commands:
            time_us = evaluation.timestamp(max(replication.stable_us, time_of(held.data) if held else 0))
            stamp = journal_stamp(time_us, replication.origin, replication.stable_us, request.region)
            for command in (StampItem(each.key, stamp), *commands):
                evaluation.add(command)
        evaluation.propose_if_large()
    return WriteResults(tuple(results))


def _refused(code: str, text: str) -> WriteResult:
    return WriteResult(True, 0, 0, None, WriteError(code, text))
