"""The errors that a test names in `expects`. Pure."""

from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

_CODES: Final = {
    "ResourceNotFound": "ResourceNotFoundException",
    "TableDoesNotExist": "ResourceNotFoundException",
    "ValidationError": "ValidationException",
}
"""Other names of error codes: in the parts of batches and transactions, and in PynamoDB."""


class ExpectedErrors(NamedTuple):
    types: tuple[type[BaseException], ...] = ()
    names: tuple[str, ...] = ()
    """Error codes, and names of exception classes."""

    def has_code(self, code: str) -> bool:
        """SDKs name their classes after the codes, and each session of botocore has its own classes."""
        names = *self.names, *(each.__name__ for each in self.types)
        return _CODES.get(code, code) in (_CODES.get(name, name) for name in names)

    def has_error(self, error: BaseException) -> bool:
        if not (self.types or self.names):
            return False
        if isinstance(error, self.types) or any(each.__name__ in self.names for each in type(error).__mro__):
            return True
        if isinstance(error, BaseExceptionGroup):
            return all(map(self.has_error, error.exceptions))
        return self.has_code(_code_of(error))


def _code_of(error: BaseException) -> str:
    """Return the code in an error of botocore, PynamoDB or our client."""
    response = getattr(error, "response", None)
    if isinstance(response, Mapping):
        return str(response.get("Error", {}).get("Code"))
    if type(error).__module__.startswith("pynamodb."):
        return getattr(error, "cause_response_code", None) or type(error).__name__
    return str(getattr(error, "code", ""))


def read_expected(expects: Any) -> ExpectedErrors:
    """Raises `ValueError` with one line."""
    if isinstance(expects, str | bytes | Mapping) or not isinstance(expects, Iterable):
        raise ValueError(
            f'expects of simulate must be a list such as [KeyError, "ValidationException"], not {expects!r}'
        )
    types, names = [], []
    for each in expects:
        if each in (AssertionError, "AssertionError"):
            raise ValueError("expects of simulate cannot name AssertionError, which always fails the test")
        if isinstance(each, type) and issubclass(each, BaseException):
            types.append(each)
        elif isinstance(each, str) and each:
            names.append(each)
        else:
            raise ValueError(f"expects of simulate takes exception classes and error codes, not {each!r}")
    return ExpectedErrors(tuple(types), tuple(names))
