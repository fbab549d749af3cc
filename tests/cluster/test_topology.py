"""The names that nodes may choose."""

import attrs
import pytest

from cluster.clusters import running
from trinamo.cluster.topology import NodeRefused, with_joining_node


async def test_the_name_of_a_removed_node_is_not_used_again(autojump_clock):
    async with running(nodes=1) as cluster:
        topology = attrs.evolve(cluster.nodes[0].view.topology, removed=("n2",))
    with pytest.raises(NodeRefused, match="n2 was removed"):
        with_joining_node(topology, "n2", "127.0.0.1:1")
    assert with_joining_node(topology, "n3", "127.0.0.1:1").find("n3")
