"""botocore's credentials, after DynamoDB has rejected them before their expiry."""

import pytest
from botocore.credentials import ReadOnlyCredentials

from client.aws.test_credential_outages import Cloud
from trinamo.client import DynamoError, connect

URL = "http://127.0.0.1:1"  # `Cloud` responds from memory


class OfOlderBotocore:
    key = "OLD"

    def get_frozen_credentials(self):
        return ReadOnlyCredentials(self.key, "s", "t")


class OfNewerBotocore(OfOlderBotocore):
    def _invalidate(self, key):
        if key == self.key:
            self.key = "NEW"


@pytest.mark.parametrize("is_function", [False, True])
async def test_rejected_keys_are_replaced(is_function):
    cloud, given = Cloud(), OfNewerBotocore()
    cloud.rejected = {"OLD"}
    async with connect(URL, environment=cloud, credentials=(lambda: given) if is_function else given) as db:
        await db.list_tables()
    assert cloud.signers == ["OLD", "NEW"]


async def test_the_rejection_is_raised_if_botocore_cannot_discard_keys():
    cloud = Cloud()
    cloud.rejected = {"OLD"}
    async with connect(URL, environment=cloud, credentials=OfOlderBotocore()) as db:
        with pytest.raises(DynamoError, match="ExpiredToken"):
            await db.list_tables()
