"""Tells `trinamo run --chaos` the side effects of each test, and stops them in its reruns (docs/design/adapters.md).

A side effect is an action that chaos cannot undo, such as writing a file or starting a process. In the first execution of
pytest, the effects are only reported, so that chaos knows what it must not repeat. A rerun is a later execution, in which the
server disturbs the requests. The code may then take another path, so its effects are also stopped.
"""

import os
import sys
from collections.abc import Generator, Iterator
from contextlib import nullcontext
from itertools import islice
from typing import Any, Final

import pytest

from trinamo.client.control import ControlRefused
from trinamo.testing.clusters.running import RunningCluster
from trinamo.testing.pytest_hooks.caller_headers import CallerHeaders, listed_tests, name_of
from trinamo.testing.pytest_hooks.marks import allows_effects
from trinamo.testing.side_effects.watch import SideEffect, SideEffects, Stops, Watch

EFFECTS_MAX: Final = 50  # of one test, as on the server


class EffectReporter:
    """Watches each test, and sends its side effects to the server at `url`."""

    def __init__(self, effects: SideEffects, headers: CallerHeaders, url: str) -> None:
        self._effects = effects
        self._headers = headers
        self._server = RunningCluster(url, None, "us-east-1")
        # `trinamo run` sets this variable only in reruns. It names a file that lists the tests of `_made_up`.
        self._is_rerun = bool(os.environ.get("TRINAMO_GUARD_EFFECTS"))
        self._made_up = listed_tests("TRINAMO_GUARD_EFFECTS") or set()
        """The tests for which the server invents input in this rerun. Even the effects that the user has allowed are stopped.
        """
        headers.watches_effects = True
        # Requests to this server are no side effects.
        effects.exempt_cluster(url)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        # `senses_locks` also notes whether a request is sent while a lock may be held.
        watch = Watch(
            allows_effects(item),
            stops=Stops.ALL_EFFECTS if self._is_rerun else Stops.NOTHING,
            is_rerun=self._is_rerun,
            is_made_up=name_of(item) in self._made_up,
            senses_locks=self._is_rerun,
            ignores_shared_fixtures=False,  # each execution runs them again
        )
        # If a test's own wrapper of a client fails on a disturbed response, the rerun says nothing about the code under test.
        collecting = self._headers.wrapper_errors.collecting() if self._is_rerun else nullcontext(set[str]())
        with self._effects.watching(watch), collecting as wrapper_errors:
            result = yield
        # The list may be cut, so forbidden effects come first, and among them those of the code under test.
        effects = sorted(watch.effects, key=lambda each: (each.is_allowed, not each.in_call))
        entries = list(islice((entry for effect in effects for entry in self._entries(effect)), EFFECTS_MAX))
        if entries or wrapper_errors:
            self._send(name_of(item), entries, wrapper_errors)
        return result

    def _entries(self, effect: SideEffect) -> Iterator[dict[str, Any]]:
        """Yield an effect as JSON, once for each call that it belongs to. If it belongs to none, yield it once without a call."""
        # `is_replayed` marks a write to an emulator of another AWS service. It is reported for the test, and not for a call.
        in_call = effect.in_call and not effect.is_replayed
        calls = [name for name, call in self._headers.calls.items() if in_call and effect.belongs_to(*call)]
        for call in calls or [""]:
            yield {
                "call": call,
                "in_call": in_call,
                "entry": effect.entry.code.co_qualname if effect.entry else "",
                "origin": str(effect.origin or ""),
                "effect": effect.text,
                "at": "".join(map(str, effect.lines[:1])),
                "allowed": effect.is_allowed,
                "stopped": effect.was_stopped,
            }

    def _send(self, test: str, entries: list[dict[str, Any]], wrapper_errors: set[str]) -> None:
        body = {"test": test, "effects": entries, "wrapper_errors": sorted(wrapper_errors)}
        try:
            self._server._control_request("POST", "chaos/effects", body)
        except (ConnectionError, ControlRefused) as error:  # the guard still stops them in a rerun
            sys.stderr.write(f"trinamo: cannot report the side effects of {test}: {error}\n")
