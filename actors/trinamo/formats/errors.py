"""The errors of readers and writers."""


class FileError(Exception):
    """A file cannot be read or written. The message is one line for a person."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self.message = message


class InvalidFile(FileError):
    """A file has the wrong content. The message says where."""


class MissingExtra(InvalidFile):
    """A file needs a library that is not installed."""
