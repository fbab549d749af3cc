"""`trinamo run` takes its templates and flags from package.json, as the npm package does."""

import json
import sys
from pathlib import Path

import pytest

import warm
from trinamo.cli.main import run
from trinamo.cli.run.package_json import with_flags, with_functions, with_templates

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


def test_a_flag_replaces_only_its_own_function_of_package_json(tmp_path):
    (tmp_path / "package.json").write_text('{"trinamo": {"functions": ["Totals", "Audit=audit.handler"]}}')
    found = with_functions({"functions": ("Totals=debug.show",)}, tmp_path)
    assert found == {"functions": ("Audit=audit.handler", "Totals=debug.show")}


def test_a_missing_template_gets_one_line(tmp_path, monkeypatch, capsys):
    (tmp_path / "package.json").write_text('{"trinamo": {"init": ["gone.yaml"]}}')
    monkeypatch.chdir(tmp_path)
    assert run(["run", "true"]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert line.startswith("trinamo: package.json: \"trinamo.init\" names 'gone.yaml'")


def test_the_flags_of_package_json_come_first_and_only_once(tmp_path):
    (tmp_path / "package.json").write_text('{"trinamo": {"flags": ["--seed", "1"]}}')
    assert with_flags(["--seed", "2", "make"], tmp_path) == ["--seed", "1", "--seed", "2", "make"]
    assert with_flags(["--", "make", "--seed", "1"], tmp_path)[:3] == ["--seed", "1", "--"]
    from_the_npm_package = ["--init=a.yaml", "--seed", "1", "--", "node"]
    assert with_flags(from_the_npm_package, tmp_path) == from_the_npm_package


@pytest.mark.parametrize(
    ("flags", "cause"),
    [
        (["--fail-on-advice"], "--fail-on-advice needs --advice or --chaos"),
        ("--usage", '"trinamo.flags" must be a list of strings'),
        (["--nothing"], '"trinamo.flags": No such option'),
        (["--seed"], "\"trinamo.flags\": Option '--seed' requires an argument"),
        (["usage"], "\"trinamo.flags\" has 'usage', which is not a flag"),
    ],
)
def test_the_flags_of_package_json_apply_to_the_run(tmp_path, monkeypatch, capsys, flags, cause):
    (tmp_path / "package.json").write_text(json.dumps({"trinamo": {"flags": flags}}))
    monkeypatch.chdir(tmp_path)
    assert run(["run", "true"]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert cause in line


@pytest.mark.parametrize("nodes", [2, "1", True, None])
def test_a_wrong_number_of_nodes_gets_one_line(tmp_path, monkeypatch, capsys, nodes):
    (tmp_path / "package.json").write_text(json.dumps({"trinamo": {"nodes": nodes}}))
    monkeypatch.chdir(tmp_path)
    assert run(["run", "true"]) == 2
    [line] = capsys.readouterr().err.splitlines()
    assert '"trinamo.nodes" must be the number 1 or 3' in line


@pytest.mark.slow
@pytest.mark.parametrize("flags", [[], ["--mode=realistic"], ["--nodes=3"]])
def test_the_run_has_one_node_unless_a_flag_needs_three(tmp_path, flags):
    (tmp_path / "package.json").write_text(json.dumps({"trinamo": {"nodes": 1, "flags": flags}}))
    trinamo = Path(sys.executable).with_name("trinamo")
    command = [trinamo, "run", "--", trinamo, "fault", "crash", "--node=n3"]
    ended = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.returncode == 0) == bool(flags), ended.stderr
    assert ('needs several nodes, but "trinamo.nodes" is 1' in ended.stderr) == (not flags)


@pytest.mark.slow
def test_invalid_json_without_settings_gets_one_line_and_the_command_runs(tmp_path):
    (tmp_path / "package.json").write_text('{\n"devDependencies": {"jest": "30" "trinamo": "1"}}')
    command = [Path(sys.executable).with_name("trinamo"), "run", "echo", "ran"]
    ended = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=True)
    [line] = (each for each in ended.stderr.splitlines() if "package.json" in each)
    assert line.startswith("trinamo: package.json is ignored, because it is not valid JSON: ")
    assert ("line 2" in line, ended.stdout) == (True, "ran\n")


@pytest.mark.slow
def test_invalid_json_with_settings_stops_the_run(tmp_path):
    (tmp_path / "package.json").write_text('{\n"trinamo": {"nodes": 1 "init": "a.yaml"}}', encoding="utf-8")
    command = [Path(sys.executable).with_name("trinamo"), "run", "echo", "ran"]
    ended = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stdout, ended.stderr.count("\n")) == (2, "", 1)
    assert "line 2" in ended.stderr
