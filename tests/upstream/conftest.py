import pytest

from trinamo.testing import cluster_in_thread


@pytest.fixture(scope="package")
def shared_engine(tmp_path_factory):
    buckets = tmp_path_factory.mktemp("buckets")
    (buckets / "bucket").mkdir()
    with cluster_in_thread(nodes=1, shared=True, s3=str(buckets)) as engine:
        yield engine


@pytest.fixture
def engine(shared_engine):
    """An empty Trinamo, as the other engine."""
    shared_engine.reset()
    return shared_engine


@pytest.fixture(scope="package")
def moto_url():
    from s3.moto_server import serving_s3

    with serving_s3() as (url, _):
        yield url
