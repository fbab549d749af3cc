"""Runs a step of a test at an exact place between the requests that a node sends to partitions."""

import trio

from trinamo.base import OutcomeUnknown
from trinamo.cluster import Router


def send_by_call(monkeypatch):
    """Let the attempts of `Router.call_together` fail, so that their requests pass `Router.call`."""

    async def without_answers(_router, _calls):
        return set()

    monkeypatch.setattr(Router, "call_together", without_answers)


class Interleaving:
    """Each step runs once, around the first request that matches it. Requests from the task of a step match no step.

    Use it as a context manager, which fails if a step has not run. A test could otherwise pass without its race.
    """

    def __init__(self, monkeypatch):
        self._steps, self._running, call = [], set(), Router.call

        async def call_with_step(router, route, request, *actor):
            task = trio.lowlevel.current_task()
            step = next((each for each in self._steps if each[0](request)), None)
            if step is None or task in self._running:
                return await call(router, route, request, *actor)
            self._steps.remove(step)
            self._running.add(task)
            try:
                return await step[1](lambda: call(router, route, request, *actor))
            finally:
                self._running.remove(task)

        monkeypatch.setattr(Router, "call", call_with_step)
        send_by_call(monkeypatch)

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        assert kind is not None or not self._steps, f"{len(self._steps)} steps have not run"

    def around(self, chosen, step):
        """`step` gets a function that sends the request, and returns what the sender gets."""
        self._steps.append((chosen, step))

    def before(self, chosen, action):
        """Await `action` while the request is on its way."""

        async def step(send):
            await action()
            return await send()

        self.around(chosen, step)

    def fail(self, chosen, error):
        """Raise an error instead of sending the request."""

        async def step(_send):
            raise error

        self.around(chosen, step)

    def lose_response(self, chosen):
        """Send the request, and tell the sender that its outcome is unknown."""

        async def step(send):
            await send()
            raise OutcomeUnknown("the response was lost")

        self.around(chosen, step)


def is_a(kind):
    return lambda request: isinstance(request, kind)
