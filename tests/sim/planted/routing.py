"""Bugs in routing. Each breaks one rule of docs/design/routing.md."""

from sim.planted.bug import Bug
from sim.planted.scenarios import whole_cluster
from trinamo.actor import ActorSystem
from trinamo.actor.expiry import PeerClock
from trinamo.actor.link import Link
from trinamo.actor.pending_requests import PendingRequests
from trinamo.cluster import Router
from trinamo.partition.messages.requests import PartitionRequest

_ONE_NODE_STAYS_AWAY = whole_cluster("register", seeds=40, nodes=5, chaos_s=0.0, faults=None)

BUGS = (
    Bug(
        "the router keeps asking a silent node",
        Router._avoids,
        old="return ",
        new="return False and ",
        also=[(Router._ask, "insist=False", "insist=True")],
        scenario=_ONE_NODE_STAYS_AWAY,
        reason=r"while n\d .*, \w+ through n\d",
    ),
    Bug(
        "a node that only sends does not count as silent",
        ActorSystem.is_silent,
        old=" or self.detector.only_sends(peer, now)",
        new="",
        scenario=_ONE_NODE_STAYS_AWAY,
        reason=r"while n\d only sends, \w+ through n\d",
    ),
    Bug(
        "writes do not expire",
        PartitionRequest.expires,
        old="return ",
        new="return False and ",
        scenario=whole_cluster("writes", seeds=20, chaos_s=4.0, faults=("held link",)),
        reason="last acknowledged as paid, but is new",
    ),
    Bug(
        "a broken link fails its writes before they expire",
        PendingRequests.fail_all,
        old="now, f",
        new="now + 60, f",
        scenario=whole_cluster("writes", seeds=20, chaos_s=4.0, faults=("broken link",)),
        reason="last acknowledged as paid, but is new",
    ),
    Bug(
        "a slow link gets no later expiry",
        Link._on_renewal,
        old="or reply.done",
        new="or not reply.done",
        also=[(PeerClock.choose_expiry, "if is_slow", "if False")],
        scenario=whole_cluster("writes", chaos_s=0.0, partitions=1, faults=None),
        reason=r"is slow, \w+ through n\d fails",
    ),
)
