"""The Region that an application falls back to is found in its source."""

import pytest

from testing.fresh_project import write
from trinamo.testing.routing.fallback_regions import fallback_regions

COMPUTED = 'os.environ.get("AWS_REGION", HOME)\n'


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("os.getenv('AWS_REGION', 'sa-east-1')", {"AWS_REGION": "sa-east-1"}),
        ('environ.get("AWS_DEFAULT_REGION") or "us-gov-west-1"', {"AWS_DEFAULT_REGION": "us-gov-west-1"}),
        ('class Settings(BaseSettings):\n    aws_region: str = "ap-south-1"', {"AWS_REGION": "ap-south-1"}),
        ('env("AWS_REGION", default="ap-south-1")', {"AWS_REGION": "ap-south-1"}),
        (COMPUTED, {"AWS_REGION": None}),
        ("getenv('AWS_REGION', 'sa-east-1'), getenv('AWS_REGION', 'eu-west-1')", {"AWS_REGION": None}),
        (COMPUTED + 'print(os.environ["AWS_REGION"])', {}),
        ('os.getenv("AWS_DEFAULT_REGION", HOME)', {}),
        ('os.getenv("AWS_REGION"), os.getenv("AWS_REGION", None), monkeypatch.setenv("AWS_REGION", "a")', {}),
    ],
)
def test_only_a_fallback_of_the_project_counts(tmp_path, source, expected):
    library = {"env/pyvenv.cfg": "", "env/lib/sdk.py": "os.getenv('AWS_REGION', 'ca-central-1')"}
    write(tmp_path, {"src/shop/settings.py": source, **library})
    assert fallback_regions(tmp_path) == expected
