"""Decides where a DynamoDB request of botocore or `trinamo.client` goes. This is a pure function; `router` applies its result."""

from enum import Enum, IntEnum, auto
from typing import Final, NamedTuple

NOT_SENT: Final = (
    "A request for DynamoDB was not sent, because it comes from outside a test that uses Trinamo. Give the test "
    "a fixture such as dynamodb_url, the dynamodb marker or mock_dynamodb"
)


class Aim(Enum):
    """The endpoint of the client that sends the request."""

    AWS = auto()
    """Nobody has chosen one. A variable or a profile that names AWS is no choice: it may be left in a developer's shell."""
    CLUSTER = auto()
    CHOSEN = auto()
    """The project has chosen it, such as http://localhost:8000."""
    KEPT = auto()
    """A server that the test has started, or one in `dynamodb_other_endpoints`."""


class Claim(IntEnum):
    """Which requests the cluster takes. If several claims hold, the greatest counts."""

    NONE = auto()
    UNANSWERED = auto()
    """Those that neither moto nor an endpoint of the project would answer."""
    UNLESS_MOTO = auto()
    """All but those of clients that were created under moto's mock."""
    ALL = auto()


class Destination(Enum):
    OWN_ENDPOINT = auto()
    """The request is not changed."""
    PROJECT_ENDPOINT = auto()
    """The endpoint that the client would have without the plugin's variables."""
    CLUSTER = auto()
    MOTO = auto()
    NOWHERE = auto()
    """The request fails with `EndpointConnectionError`, or with `Unreachable` in our client."""


class Situation(NamedTuple):
    aim: Aim
    claim: Claim
    is_guarded: bool
    """Whether requests are kept from AWS. That is so under pytest, in a project that uses Trinamo."""
    moto_is_active: bool
    has_project_endpoint: bool
    """Whether the client has the cluster's URL only from our variables, which hide an endpoint of the project."""


def destination_of(request: Situation) -> Destination:
    aim, claim = request.aim, request.claim
    if aim is Aim.KEPT:
        return Destination.OWN_ENDPOINT
    # While a test uses the cluster, a new client gets the cluster's URL, unless it is created under moto's mock.
    is_left_to_moto = request.moto_is_active and aim is Aim.AWS
    if claim is Claim.ALL or (claim is Claim.UNLESS_MOTO and not is_left_to_moto):
        return Destination.CLUSTER
    # From here on, the cluster takes only what nobody else would answer.
    if aim is Aim.CHOSEN or (aim is Aim.AWS and not request.is_guarded):
        return Destination.OWN_ENDPOINT
    if aim is Aim.CLUSTER and request.has_project_endpoint:
        return Destination.PROJECT_ENDPOINT
    if request.moto_is_active:
        return Destination.MOTO
    return Destination.NOWHERE if claim is Claim.NONE else Destination.CLUSTER
