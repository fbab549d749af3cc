"""The one record of who has sent a request. The adviser and chaos both read it.

It comes from the stack of a test in this process, or from the caller header of a test in another process.
"""

from typing import NamedTuple

from trinamo.bugs.findings.model import Location


class RequestReference(NamedTuple):
    """`id` is the `advice_id` of a request in the request log."""

    id: str
    operation: str


class Sender(NamedTuple):
    """Who has sent a request. Unknown parts are empty."""

    lines: tuple[Location, ...] = ()
    """The line that sends the request, followed by its callers."""
    test: str = ""
    call: str = ""
    """The same for all requests of one call from test code into the code under test. It is unique within the test."""
    is_test_code: bool = False
    """Whether the test or its setup sends the request, to arrange or to assert."""
    accepted: frozenset[str] = frozenset()
    """The behaviors of chaos and the rules of the adviser that comments in the user's code accept."""
    retries_off: bool = False
    """Whether the code under test has turned off the retries of its client."""
    may_hold_lock: bool = False
    """Whether the call has used a socket, another database or a file lock before this request."""
    variables: tuple[str, ...] = ()
    """`NAME=value` for each environment variable that TRINAMO_TABLE_VARIABLES names."""
    trigger: str = ""
    """The name of the sandbox's trigger whose function sends the request."""

    # While chaos repeats a call:
    run: int = 0
    """The number of the repeat. It is 0 for the test's own call."""
    caller: str = "A"
    """Which of the two callers of a race this is, A or B."""
    waited_s: float = 0.0
    """How long the caller has slept since its call began, including the sleeps that were skipped."""

    # What a test adapter says about itself and its test:
    exempt_kinds: frozenset[str] = frozenset()
    """The behaviors that chaos must not try on any request of this test."""
    repeats_calls: bool = False
    """Whether the adapter can repeat single calls for chaos."""
    watches_effects: bool = False
    """Whether the adapter reports the side effects of this test."""
    warning: str = ""
    """Why the adapter may not work well for chaos, such as an unsupported version of its runner."""
    is_own_client: bool = False
    """Whether `trinamo.client` sends the request. After a lost response, it retries only idempotent writes."""

    # What the adviser's layer adds:
    sandbox: str = ""
    request: RequestReference | None = None

    @property
    def line(self) -> str:
        """The line that sends the request, as `shop.py:14`."""
        return str(self.lines[0]) if self.lines else ""

    @property
    def scope(self) -> str | None:
        """What links the request to earlier requests: its call, or else its test, or else its sandbox."""
        return self.call or self.test or self.sandbox or None
