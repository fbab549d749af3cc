"""A fresh clone of a CDK project has no `cdk.out`."""

import json

import click
import pytest

from trinamo.cli.run.package_json import with_templates
from trinamo.cli.serve.csv_seeds import InitPath


@pytest.mark.parametrize(("name", "is_of_cdk"), [("infra/cdk.out", True), ("template.yaml", False)])
def test_only_a_missing_cdk_out_asks_for_cdk_synth(tmp_path, name, is_of_cdk):
    (tmp_path / "package.json").write_text(json.dumps({"trinamo": {"init": name}}))
    with pytest.raises(click.UsageError) as of_flag:
        InitPath().convert(str(tmp_path / name), None, None)
    with pytest.raises(click.UsageError) as of_field:
        with_templates({"init": ()}, tmp_path)
    assert ["run `cdk synth`" in each.value.message for each in (of_flag, of_field)] == [is_of_cdk] * 2
