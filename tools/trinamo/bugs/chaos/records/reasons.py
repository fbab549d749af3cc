"""The reasons why chaos has not examined a request site, or why a run has ended without a verdict.

`coverage.REASONS` has the sentence that the user reads for each reason.

The values cross processes: adapters send them to the server, and pytest hands them to `trinamo run`.
A received reason stays a plain string, which equals its member here.
An annotation says `Reason | str` where a reason may be such a string, or free text. The summary prints unknown text as it is.
"""

from enum import StrEnum


class Reason(StrEnum):
    """xdist cannot send a subclass of `str`, so convert a reason with `str` before it goes into a report."""

    # The test cannot be examined.
    FAILED = "failed"
    FLAKY = "flaky"
    SKIPPED = "skipped"
    XFAIL = "xfail"
    EXEMPT = "exempt"
    FAULTS = "faults"
    REPEATS_ITSELF = "repeats itself"
    TRIGGER = "trigger"
    REALISTIC = "realistic mode"
    UPSTREAM = "upstream"
    COMPARISON = "comparison"
    SIZE = "size"
    HANGS = "hangs"

    # The call cannot be repeated on its own.
    ENTRY = "entry"
    BACKGROUND = "background"
    HANDLER = "handler"
    FIXTURE = "fixture"
    TEST_FILE = "test file"
    CONCURRENT = "concurrent"
    TABLES = "tables"
    SETUP = "setup"
    TEST_CLOCK = "test clock"

    # A repeat would have a side effect.
    EFFECTS = "effects"
    BESIDE_EFFECTS = "beside effects"
    MADE_UP = "made up"

    # A repeat has gone wrong.
    UNREACHED = "unreached"
    DIFFERENT = "different"
    ENDING = "ending"
    BLOCKED = "blocked"
    SHARED_LOOP = "shared loop"
    TEST_LOOP = "test loop"
    NO_RETRY = "no retry"
    SERVICES = "services"
    WRAPPER = "wrapper"
    WRAPPER_ERROR = "wrapper error"
    SILENT = "silent"
    ERROR = "error"

    # The request goes to a mock that chaos cannot examine.
    MOCK = "mock"
    FAKE = "fake"
    MOCKED_OPERATION = "mocked operation"
    MOCKED_LOOP = "mocked loop"
    MOCKED_METHOD = "mocked method"
    MANY_MOCKED = "many mocked"
    PARTLY_MOCKED = "partly mocked"

    # The search has reached a limit, or was stopped.
    BOUND = "bound"
    BUDGET = "budget"
    TIMEOUT = "timeout"
    EXECUTIONS = "executions"
    INTERRUPTED = "interrupted"
    STOPPED = "stopped"
