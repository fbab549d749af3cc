"""Where a request goes, for every situation. The manual's table is checked against the same function."""

import itertools
from pathlib import Path

from trinamo.testing.routing.destinations import Aim, Claim, Destination, Situation, destination_of

ALL = [Situation(*each) for each in itertools.product(Aim, Claim, *[(False, True)] * 3)]
MANUAL = Path(__file__).parents[2] / "docs" / "reference/pytest.md"
ROWS = {
    Aim.AWS: "None",
    Aim.CHOSEN: "The project's own, such as `http://localhost:8000`",
    Aim.KEPT: "A server that the test started, such as a second cluster",
}
CELLS = {
    Destination.CLUSTER: "The cluster",
    Destination.OWN_ENDPOINT: "That endpoint",
    Destination.MOTO: "moto",
    Destination.NOWHERE: "`EndpointConnectionError`, or the cluster once an earlier test has used it",
}


def test_no_request_reaches_aws_under_the_guard():
    guarded = [each for each in ALL if each.aim is Aim.AWS and each.is_guarded]
    assert {destination_of(each) for each in guarded} == {
        Destination.CLUSTER,
        Destination.MOTO,
        Destination.NOWHERE,
    }


def test_a_greater_claim_never_takes_a_request_from_the_cluster():
    for situation in ALL:
        if destination_of(situation) is Destination.CLUSTER:
            greater = [situation._replace(claim=each) for each in Claim if each > situation.claim]
            assert {destination_of(each) for each in greater} <= {Destination.CLUSTER}


def test_the_manual_shows_where_requests_go():
    columns = (Claim.ALL, False), (Claim.NONE, True), (Claim.NONE, False)
    for aim, row in ROWS.items():
        cells = [CELLS[destination_of(Situation(aim, claim, True, moto, False))] for claim, moto in columns]
        assert f"| {' | '.join([row, *cells])} |" in MANUAL.read_text()
