"""A request that only a mock accepts. It needs no experiment, since `server.layers.chaos.mocked` validates each request."""

from typing import Final

from trinamo.chaos.experiments import Rule
from trinamo.chaos.kinds import Explanation

INVALID: Final = "invalid_request"

RULE: Final = Rule(
    lambda _: iter(()),
    {
        INVALID: Explanation(
            "DynamoDB validates the request",
            "A mock accepts any request. DynamoDB checks expressions, reserved words and limits.",
            "Correct the request, and test it once without the mock.",
        ),
    },
)
