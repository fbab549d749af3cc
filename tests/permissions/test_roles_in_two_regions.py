"""If only the profile names a Region, a role serves it and the default Region. Each keeps its own Deny."""

import pytest

from permissions.requests import DENIED, allow, deny, policy
from permissions.test_deployed import EU, verdicts
from templates.declaring import resource
from trinamo.testing import cluster_in_thread

pytestmark = pytest.mark.slow

US, REGION, NOTHING = "us-east-1", {"Ref": "AWS::Region"}, {"Ref": "AWS::NoValue"}


def test_the_deny_of_one_region_does_not_apply_in_the_other(tmp_path, monkeypatch):
    (tmp_path / "config").write_text(f"[default]\nregion = {EU}\n")
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    for name in ("AWS_REGION", "AWS_DEFAULT_REGION"):
        monkeypatch.delenv(name, raising=False)
    document = policy(
        allow("*", "*"),
        deny("*", "*", Condition={"StringNotEquals": {"aws:RequestedRegion": REGION}}),
        {"Fn::If": ["Primary", NOTHING, deny("DeleteItem", "*")]},
    )
    app = {"Type": "AWS::Serverless::Function", "Properties": {"Policies": [document]}}
    template = {
        "Conditions": {"Primary": {"Fn::Equals": [REGION, US]}},
        "Resources": {"Books": resource("books"), "App": app},
    }
    with cluster_in_thread(nodes=1, shared=True, regions=True) as cluster:
        cluster.load(template)
        with cluster.acting_as(template):
            assert verdicts(cluster, EU, "test") == ["", DENIED]
            assert DENIED not in verdicts(cluster, US, "test")
            assert verdicts(cluster, "us-west-2", "test") == [DENIED, DENIED]
