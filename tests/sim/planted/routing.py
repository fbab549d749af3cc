"""Bugs in routing. Each breaks one rule of docs/design/routing.md."""

from sim.planted.bug import Bug
from sim.planted.scenarios import whole_cluster
from trinamo.actor import ActorSystem
from trinamo.cluster import Router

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
)
