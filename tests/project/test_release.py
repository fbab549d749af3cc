"""`tools/release` refuses what is not ready. The rest of it is tried by every release."""

import subprocess
import tomllib
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parents[2]
VERSION = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]


def refusal(root: Path, version: str) -> str:
    ended = subprocess.run([root / "tools/release", version], capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stdout) == (1, "")
    return ended.stderr


def test_a_release_has_the_version_of_the_project_and_a_dated_changelog(tmp_path: Path) -> None:
    for name in ("tools/release", "pyproject.toml", "client/javascript/package.json"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_bytes((ROOT / name).read_bytes())
    (tmp_path / "tools/release").chmod(0o755)
    (tmp_path / "CHANGELOG.md").write_text(f"## {VERSION} (unreleased)\n")
    assert f"pyproject.toml is {VERSION}, not 99.0.0" in refusal(tmp_path, "99.0.0")
    assert f"no section '## {VERSION} (YYYY-MM-DD)'" in refusal(tmp_path, VERSION)
    (tmp_path / "client/javascript/package.json").write_text('{"version": "0.0.1"}')
    assert f"package.json is 0.0.1, not {VERSION}" in refusal(tmp_path, VERSION)


def test_the_workflow_tests_before_it_publishes() -> None:
    workflow = yaml.safe_load((ROOT / ".github/workflows/release.yml").read_text())
    jobs = workflow["jobs"]
    assert {"run": ".ci/run"} in jobs["build"]["steps"]
    assert {name: job.get("needs") for name, job in jobs.items()} == {
        "build": None,
        "pypi": "build",
        "npm": "pypi",
        "image": "build",
    }
