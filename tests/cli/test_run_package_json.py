"""`trinamo run` takes its templates from package.json, as the npm package does."""

import json

import pytest

from trinamo.cli.main import run
from trinamo.cli.run.package_json import with_templates

NO_FLAGS = {"init": (), "parameters": ()}


def test_flags_take_precedence_over_package_json(tmp_path):
    (tmp_path / "a.yaml").touch()
    settings = {"init": "a.yaml", "parameters": {"stage": "test", "team": "shop"}}
    (tmp_path / "package.json").write_text(json.dumps({"trinamo": settings}))
    assert with_templates(NO_FLAGS | {"parameters": ("stage=ci",)}, tmp_path) == {
        "init": (tmp_path / "a.yaml",),
        "parameters": ("team=shop", "stage=ci"),
    }
    given = NO_FLAGS | {"init": ("b.yaml",)}
    assert with_templates(given, tmp_path) == given


@pytest.mark.parametrize("text", ["{}", "[]", "{", '{"trinamo": {"regions": true}}', '{"trinamo": "a"}'])
def test_a_package_json_without_templates_changes_nothing(tmp_path, text):
    (tmp_path / "package.json").write_text(text)
    assert with_templates(NO_FLAGS, tmp_path) == NO_FLAGS


def test_a_missing_template_gets_one_line(tmp_path, monkeypatch, capsys):
    (tmp_path / "package.json").write_text('{"trinamo": {"init": ["gone.yaml"]}}')
    monkeypatch.chdir(tmp_path)
    assert run(["run", "true"]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert line.startswith("trinamo: package.json: \"trinamo.init\" names 'gone.yaml'")
