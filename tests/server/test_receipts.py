"""What the engine tells the request log about a request."""

import orjson

from dynamodb.support.backing_up import database
from server.test_sandbox_resets import sandbox_of
from server.test_sandboxes import item
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.gateway.http.request_log import RequestLog


async def test_the_log_does_not_tell_the_key_attributes_of_a_table_of_another_account(autojump_clock):
    async def logged_key(sender, operation, parameters):
        log = RequestLog(db.cluster.clock)
        request = ApiRequest(operation, DYNAMODB, parameters, sender.id, "us-east-1")
        await log.perform(db.cluster.handle, orjson.dumps(parameters), request)
        return log.show()["requests"][0]["key"]

    async with database() as db:
        owner, other = await sandbox_of(db), await sandbox_of(db)
        arn = (await owner.DescribeTable(TableName="notes"))["Table"]["TableArn"]
        for sender, shown in (owner, 'pk = "a"'), (other, None):
            put = {"TableName": arn, "Item": item("a")}
            assert await logged_key(sender, "PutItem", put | {"ConditionExpression": "("}) == shown
            assert (
                await logged_key(sender, "TransactWriteItems", {"TransactItems": [{"Put": dict(put)}]})
                == shown
            )
            assert await logged_key(sender, "PutItem", put) == shown
