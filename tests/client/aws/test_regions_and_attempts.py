"""Every kind of target finds its Region and its number of attempts in the same order."""

import pytest

import trinamo.testing
from trinamo.client import DynamoError, Policy, connect


@pytest.fixture(scope="module")
def cluster():
    with trinamo.testing.cluster_in_thread(nodes=1, shared=False) as running:
        yield running


@pytest.mark.slow
@pytest.mark.parametrize("way", ["in_process", "http", "tcp"])
async def test_arguments_count_before_variables_and_those_before_the_profile(
    cluster, way, monkeypatch, tmp_path
):
    target = {"in_process": cluster, "http": cluster.url, "tcp": cluster.tcp_url}[way]

    async def found(**arguments):
        async with connect(target, **arguments) as db:
            await db.table(way).create({"id": "S"})
            return (await db.table(way).describe())["TableArn"].split(":")[3], db.retries.tries_max

    assert await found() == ("us-east-1", 10)
    (tmp_path / "config").write_text("[default]\nregion = eu-west-1\nmax_attempts = 4", encoding="utf-8")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    assert await found() == ("eu-west-1", 4)
    monkeypatch.setenv("AWS_DEFAULT_REGION", "eu-west-2")
    monkeypatch.setenv("AWS_MAX_ATTEMPTS", "3")
    assert await found() == ("eu-west-2", 3)
    monkeypatch.setenv("AWS_REGION", "eu-west-3")
    assert await found() == ("eu-west-3", 3)
    assert await found(region="sa-east-1", retries=Policy(tries_max=2)) == ("sa-east-1", 2)


@pytest.mark.slow
async def test_a_wrong_path_does_not_lead_to_the_default_account(cluster, monkeypatch):
    monkeypatch.setenv("AWS_ENDPOINT_URL", f"{cluster.url}/_account/42")
    monkeypatch.setenv("AWS_ACCESS_KEY_ID", "any")
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "any")
    async with connect(cluster) as home, connect("aws://us-east-1") as db:
        with pytest.raises(DynamoError) as raised:
            await db.table("strays").create({"id": "S"})
        assert "check the path /_account/42" in str(raised.value.__notes__[-1])
        assert not await home.table("strays").exists()
