"""Starts `trinamo node` processes one by one, each with an HTTP port of its own."""

from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

import attrs
import trustme

from dynamodb.support.clients import connect, create_table
from dynamodb.support.server import Server, serving, wait_until
from recovery.test_processes import RETURN_SECONDS_MAX, is_redundant
from world.networks import own_host

TABLE = "nodes"


@attrs.frozen
class Machines:
    """Starts nodes, each with its data and its certificate."""

    directory: Path
    ca: trustme.CA | None = attrs.field(factory=trustme.CA)
    """None for nodes without TLS."""
    prefix: Sequence[str] = ()
    """The words before each node's command."""

    @contextmanager
    def running(self, node: str, *flags: str) -> Iterator[Server]:
        directory = self.directory / node
        if self.ca and not directory.exists():
            directory.mkdir()
            issued = self.ca.issue_cert("node.example")
            issued.cert_chain_pems[0].write_to_path(directory / "cert.pem")
            issued.private_key_pem.write_to_path(directory / "key.pem")
            self.ca.cert_pem.write_to_path(directory / "ca.pem")
        common = {
            "--id": node,
            "--listen": self.address(node, 7_000),
            "--http": self.address(node, 8_000),
            "--data": f"{directory}",
            **{f"--tls-{name}": f"{directory}/{name}.pem" for name in ("cert", "key", "ca") if self.ca},
        }
        with serving(
            *(text for flag in common.items() for text in flag),
            *flags,
            subcommand=["node"],
            prefix=self.prefix,
        ) as server:
            yield server

    def address(self, node: str, first_port: int) -> str:
        return f"{own_host()}:{first_port + int(node[1:])}"

    def start_three(self, stack: ExitStack, *flags: str) -> dict[str, Server]:
        """Start a cluster with a table, and return when everything has three replicas."""
        nodes = {"n1": stack.enter_context(self.running("n1", *flags))}
        create_table(connect(nodes["n1"].url), TABLE, sort_type="N")
        for node in ("n2", "n3"):
            join = ("--join", self.address("n1", 7_000))
            nodes[node] = stack.enter_context(self.running(node, *join, *flags))
        wait_until(lambda: is_redundant(nodes["n1"]), "everything has three replicas", RETURN_SECONDS_MAX)
        return nodes
