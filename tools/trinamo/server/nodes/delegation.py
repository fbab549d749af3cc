"""Requests of the API that another process performs, because the node of this one cannot.

That is so while the node is crashed or has no contact to a quorum. Injected faults of requests count what they affect, so
one process performs all requests while there are any: that of the first node that can (docs/design/processes.md, rule 5).
"""

from typing import Any

import attrs
import orjson

from trinamo.base import OperatingError, Stopped
from trinamo.gateway.http.protocol import ApiRequest, JudgedRequest, ReplyDropped
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.server.control.open_requests import OpenRequests
from trinamo.server.nodes.request_router import RequestRouter
from trinamo.server.rpc import PERFORM, PERFORM_AFTER_ELECTION, Processes


async def answer_in_first_process(
    router: RequestRouter, processes: Processes, request: ApiRequest
) -> bytes | ApiError:
    """Answer a request in this process if its node can, and otherwise in the first process that can."""
    await router.wait_out_short_pause()
    if router.can_perform and not router.counts_requests:
        answer = await router.answer(request)
        lost_contact = isinstance(answer, ApiError) and answer.status == 503 and not router.can_perform
        if not lost_contact:
            return answer  # otherwise it certainly had no effect
    nodes = processes.before if router.can_perform else processes.others
    given = attrs.asdict(request, recurse=False, filter=lambda field, _: field.init)  # without its cache
    given["receipt"] = None  # it is for the request log of this process, and cannot be encoded
    # During an election, every process rejects "perform". If this node is alive, it waits for the leader below.
    # If it has crashed, another process must wait instead.
    for function in (PERFORM,) if router.has_live_node else (PERFORM, PERFORM_AFTER_ELECTION):
        try:
            return _answer_of(await processes.call_first(nodes, function, **given))
        except OperatingError as error:
            if not error.outcome_known:
                return internal_server_error()
    return await router.answer(request)


async def perform_for_another(
    router: RequestRouter, requests: OpenRequests, parameters: dict[str, Any], *, waits: bool
) -> Any:
    """Perform a request that another process has received. Raises `Stopped` if no node here can.

    With `waits`, a live node without contact to a quorum accepts the request too, and waits for a leader.
    """
    await router.wait_out_short_pause()
    if not (router.has_live_node if waits else router.can_perform):
        raise Stopped("the node of this process cannot reach a quorum")
    try:
        kind = JudgedRequest if "granted" in parameters else ApiRequest
        return _answer_tree(await requests.answer(router.answer, kind(**parameters)))
    except ReplyDropped as dropped:
        return _answer_tree(dropped)


def _answer_tree(answer: bytes | ApiError | ReplyDropped) -> Any:
    """Return the result of the call for an answer. None stands for an answer that was dropped."""
    if isinstance(answer, bytes):
        return answer
    if isinstance(answer, ReplyDropped):
        return None
    return {
        "code": answer.code,
        "message": answer.message,
        "status": answer.status,
        "members": None if answer.members is None else orjson.dumps(dict(answer.members)),
    }


def _answer_of(tree: Any) -> bytes | ApiError:
    """Return the answer that another process gave. Raises `ReplyDropped`."""
    if isinstance(tree, bytes):
        return tree
    if tree is None:
        raise ReplyDropped
    members = tree["members"]
    return ApiError(
        tree["code"],
        tree["message"],
        status=tree["status"],
        members=None if members is None else orjson.loads(members),
    )
