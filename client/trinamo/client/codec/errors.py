"""The errors of conversions. Each container that an error passes adds its step to the path in the message."""

from typing import Self


class ConversionError(ValueError):
    """A value cannot be converted. The message is the path to the value, and the reason."""

    _path = ""
    _reason: str | None = None

    def within(self, step: str) -> Self:
        """Put a step such as `.name` or `[0]` in front of the path."""
        if self._reason is None:
            self._reason = str(self)
        self._path = step + self._path
        self.args = (f"{self._path.removeprefix('.')}: {self._reason}",)
        return self


class NotAnAttribute(TypeError, ConversionError):
    """A value cannot be stored in DynamoDB. The message says where it is and why."""


class CannotLoad(ConversionError):
    """An item does not match a class; the message says where and why."""
