"""Compares the repeats of a call, for the examinations that change its responses with a layer."""

from typing import Final

from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario

_CRASHES: Final = (TypeError, LookupError, AttributeError, NameError)
_INVALID: Final = ("ParamValidationError", "ValidationException", "SerializationException")


def alike(call: Repeater, one: Scenario, other: Scenario) -> bool:
    """Whether two scenarios always have the same result, and change the tables and Python objects equally."""

    def same(first: Repeat, second: Repeat) -> bool:
        is_kept = (first.kept, first.ending.attributes) != (second.kept, second.ending.attributes)
        return call.same(first, second) and not is_kept

    call.verdict(lambda _: True, Scenario())  # this learns which values are random
    return bool(call.verdict(same, one, other))


def differ(call: Repeater, one: Scenario, other: Scenario) -> bool:
    """Whether two scenarios always have different results, or leave different tables."""
    return bool(call.verdict(lambda first, second: not call.same(first, second), one, other))


def crash_of(call: Repeater, scenario: Scenario) -> str | None:
    """Describe an error that only the scenario causes, and that the code has not raised on purpose."""

    def judge(repeat: Repeat) -> str | None:
        error = repeat.ending.error
        if error is None or type(error) is type(call.usual.ending.error):
            return None
        is_invalid = any(name in f"{type(error).__name__} {error}" for name in _INVALID)
        is_builtin = isinstance(error, _CRASHES) and type(error).__module__ == "builtins"
        return repeat.ending.text if is_invalid or (is_builtin and type(error) is not LookupError) else None

    return call.verdict(judge, scenario)
