"""Nodes, leaders and replicas of a running cluster, read from `GET /_trinamo/cluster`."""

from typing import Any

from dynamodb.support.server import Server


def alive(server: Server) -> dict[str, bool]:
    """Return whether each node is up."""
    return {node["id"]: node["alive"] for node in server.view("cluster")["nodes"]}


def leaders(server: Server) -> set[Any]:
    """Return the nodes that lead a partition of some table."""
    view = server.view("cluster")
    return {partition["leader"] for partition in view["partitions"] if partition["leader"] is not None}


def stragglers(server: Server, replicas: int = 3) -> list[str]:
    """Return the partitions whose replicas have not all applied the same index."""
    return [
        f"{partition['id']}: {partition['replicas']}"
        for partition in server.view("cluster")["partitions"]
        if len(partition["replicas"]) != replicas
        or len({replica["applied"] for replica in partition["replicas"]}) != 1
    ]
