"""Identifiers, as NewTypes: distinct for the type checker, without cost at run time."""

from typing import NewType

NodeId = NewType("NodeId", str)
"""Name of a node, unique in its cluster: `n1`. A node that has lost its storage must return under a new name."""

PartitionId = NewType("PartitionId", int)
"""Number of a partition, which is also the number of its Raft group. Never reused. 1 is the system partition."""

KeyspaceId = NewType("KeyspaceId", int)
"""Number of a keyspace of one node's store (docs/design/storage.md, rule 4). Never reused on that node."""

Term = NewType("Term", int)
"""A Raft term; 0 before the first election."""

Index = NewType("Index", int)
"""A position in a Raft log; the first entry has index 1."""
