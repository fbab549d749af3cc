"""The systems that a benchmark measures."""

import re
import shlex
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import attrs

from trinamo.selfcheck.bench.harness import systems
from trinamo.selfcheck.bench.harness.systems import System


@attrs.frozen(kw_only=True)
class SystemSelection:
    """Trinamo and its peers, as selected by the options of a benchmark."""

    peers: tuple[str, ...] = ()
    install_peers: bool = False
    cache: Path = attrs.field(factory=systems.cache_directory)
    """Where peers are installed."""
    url: str | None = None
    """A running server to measure in the place of a new one."""
    with_trinamo: bool = True
    checkouts: tuple[Path, ...] = ()
    """Other checkouts of Trinamo's source, each of which is a system of its own."""
    variants: tuple[str, ...] = ()
    """Flags of `trinamo dev`, each text for a system of its own. `{tmp}` in them stands for a new directory.
    Leading words of the form NAME=VALUE set environment variables."""
    main: tuple[str, ...] = systems.MAIN
    """The arguments with which Python runs `trinamo`."""

    @contextmanager
    def running(self, *flags: str) -> Iterator[tuple[list[System], list[str]]]:
        """Run the systems until the end of the block. Trinamo, the first of them, is started with these flags.

        Yield the systems, and a message for each peer that is not installed. Raises `BenchmarkFailed`.
        """
        if self.install_peers:
            systems.install_peers(self.cache)
        started: list[System] = []
        skipped: list[str] = []
        with ExitStack() as stack:
            if self.with_trinamo:
                started.append(self._trinamo(stack, *flags))
            for checkout in self.checkouts:
                started.append(
                    stack.enter_context(systems.trinamo(*flags, checkout=checkout, main=self.main))
                )
            for variant in self.variants:
                started.append(self._variant(stack, variant, *flags))
            for name in self.peers:
                program = systems.find_peer(name, self.cache)
                if program is None:
                    skipped.append(f"{name} is not installed: skipped (--install-peers installs it)")
                else:
                    started.append(stack.enter_context(systems.peer(name, program)))
            yield started, skipped

    def _trinamo(self, stack: ExitStack, *flags: str) -> System:
        if self.url is None:
            return stack.enter_context(systems.trinamo(*flags, main=self.main))
        host, port = systems.address_of(self.url)
        return System(systems.TRINAMO, host, port, pid=None)

    def _variant(self, stack: ExitStack, variant: str, *flags: str) -> System:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        own = [word.replace("{tmp}", directory) for word in shlex.split(variant)]
        variables = {}
        while own and (assignment := re.fullmatch(r"(\w+)=(.*)", own[0])):
            variables[assignment[1]] = assignment[2]
            del own[0]
        system = stack.enter_context(systems.trinamo(*flags, *own, main=self.main, variables=variables))
        return attrs.evolve(system, name=f"{system.name} {variant}")
