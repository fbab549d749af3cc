"""A token of 0.6.0 replays the run that it did in that release, which has recorded `old_tokens.json`."""

import json
import random
import time
from functools import partial
from pathlib import Path

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import BotoCoreError, ClientError
from moto import mock_aws

from testing.simulation.retries import ten_attempts
from testing.simulation.support import NOWHERE, Runner, add, passes
from trinamo.testing import simulate

RECORDED = json.loads(Path(__file__).with_name("old_tokens.json").read_text())


def histories(tokens):
    """Return what the callers see with each token, and at which millisecond."""
    config = Config(retries={"total_max_attempts": 1})
    once = boto3.Session().resource("dynamodb", config=config, **NOWHERE).Table("items")
    seen = []

    def work(name):
        for _ in range(2):
            text = file.get()["Body"].read().decode() + name
            file.put(Body=text)
            try:
                add(to=once)
                outcome = ten_attempts.get_item(Key={"id": "counter"}).get("Item", {}).get("n")
            except (BotoCoreError, ClientError) as error:
                outcome = type(error).__name__
            seen.append(f"{time.time() - 1_700_000_000:.3f} {text} {outcome} {random.randrange(100)}")

    def test(sim):
        seen.clear()
        file.put(Body="")
        sim.together(partial(work, "a"), partial(work, "b"))

    with mock_aws():
        file = boto3.Session().resource("s3", "us-east-1").create_bucket(Bucket="files").Object("log")
        for token in tokens:
            assert "no request fits" not in passes(test, Runner(token))
            yield token, seen.copy()


@pytest.mark.slow
def test_old_tokens_keep_their_meaning_in_a_test_that_uses_s3():
    assert dict(histories(RECORDED)) == RECORDED != {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("token", "winners"),
    [
        ("undisturbed", "--- -+- +-+"),
        ("A2:hold1", "++- --- +-+"),
        ("seed1", "+-- --+ -+-"),
        ("seed2", "--+ ++- ---"),
        ("seed3", "--- --+ ++-"),
        ("seed4", "++- --+ ---"),
        ("seed5", "-+- --+ +--"),
        ("seed6", "--- -+- +-+"),
        ("seed7", "--+ +-- -+-"),
        ("seed8", "+++ --- ---"),
    ],
)
def test_a_token_of_0_11_lets_the_same_transactions_win(monkeypatch, token, winners):
    """One more task switch changes the winners, also in the cleanup of the ledger."""
    db, names, key = boto3.Session().client("dynamodb", **NOWHERE), ("orders", "stock"), {"id": {"S": "x"}}
    schema = {
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    seen = {}

    def work(caller):
        for pause in 0, 700, 0:
            db.transact_get_items(TransactItems=[{"Get": {"TableName": each, "Key": key}} for each in names])
            try:
                db.transact_write_items(
                    TransactItems=[{"Put": {"TableName": each, "Item": key}} for each in names]
                )
                seen[caller] += "+"
            except ClientError:
                seen[caller] += "-"
            time.sleep(pause)

    @simulate(tables=[{"TableName": each, **schema} for each in names])
    def test(sim):
        seen.update(a="", b="", c="")
        sim.together(*(partial(work, caller) for caller in seen))

    monkeypatch.setenv("TRINAMO_REPLAY", token)
    test()
    assert " ".join(seen.values()) == winners
