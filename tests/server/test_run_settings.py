"""The settings of a table, when the changes of one checkpoint are applied to another checkpoint."""

import pytest

from server.runs import STREAM, running

pytestmark = pytest.mark.slow

TTL = {"TableName": "tab", "TimeToLiveSpecification": {"Enabled": True, "AttributeName": "due"}}


@pytest.mark.parametrize("owns_ttl", [False, True])
async def test_changes_have_only_their_own_settings_and_tags(autojump_clock, owns_ttl):
    async with running() as (user, run):
        await user.create(Tags=[{"Key": key, "Value": "1"} for key in ("kept", "removed")])
        arn, base = await user.described("TableArn"), await run.take()
        await user.TagResource(ResourceArn=arn, Tags=[{"Key": "inherited", "Value": "1"}])
        await user.UpdateTable(TableName="tab", **STREAM)
        if not owns_ttl:
            await user.UpdateTimeToLive(**TTL)
        await run.take()
        if owns_ttl:
            await user.UpdateTimeToLive(**TTL)
        await user.TagResource(ResourceArn=arn, Tags=[{"Key": "own", "Value": "1"}])
        await user.UntagResource(ResourceArn=arn, TagKeys=["removed"])
        await user.write(a="x")
        await run.apply(await run.take(), base)

        tags = (await user.ListTagsOfResource(ResourceArn=arn))["Tags"]
        assert {tag["Key"] for tag in tags} == {"kept", "own"}
        ttl = (await user.DescribeTimeToLive(TableName="tab"))["TimeToLiveDescription"]
        assert ttl["TimeToLiveStatus"] == ("ENABLED" if owns_ttl else "DISABLED")
        assert await user.described("StreamSpecification") is None
        assert await user.items() == {"a": "x"}
