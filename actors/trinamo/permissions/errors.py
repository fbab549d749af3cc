"""Why a policy is refused, and why a request cannot be judged."""

from trinamo.model.requests.errors import ApiError


class BadPolicy(ValueError):
    """A policy is invalid, or cannot be evaluated here. `str(error)` is one line for the user."""


class Undecided(Exception):
    """Something that a decision may depend on is not known. `error` is the answer, if the request itself is at fault."""

    def __init__(self, reason: str, error: ApiError | None = None) -> None:
        super().__init__(reason)
        self.error = error
