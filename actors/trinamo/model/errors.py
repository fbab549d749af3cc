"""Deprecated: the old place of the error that `request` of a test cluster raises. Use `trinamo.model.requests.errors`."""

from trinamo.model.requests.errors import ApiError

__all__ = ["ApiError"]
