"""The error of control requests. It has its own module, so that code can raise it without loading the HTTP server."""


class BadControlRequest(Exception):
    """A control request that cannot be performed. `str(error)` is one line for the user."""
