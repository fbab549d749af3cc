"""`tools/release` rejects what is not ready, and builds the packages and the website. Its images are not tested."""

import json
import re
import runpy
import subprocess
import tarfile
import tomllib
import zipfile
from pathlib import Path

import pytest
import yaml

from toolchains import needs

ROOT = Path(__file__).resolve().parents[2]
VERSION = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
REPOSITORY = "https://github.com/OWNER/trinamo"
SITE = "https://owner.github.io/trinamo/"


def refusal(root: Path, version: str) -> str:
    ended = subprocess.run([root / "tools/release", version], capture_output=True, text=True, check=False)
    assert (ended.returncode, ended.stdout) == (1, "")
    return ended.stderr


@pytest.mark.slow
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
    assert {"run": ".ci/run --all"} in jobs["build"]["steps"]
    assert {name: job.get("needs") for name, job in jobs.items()} == {
        "build": None,
        "npm": "build",
        "pypi": "npm",
        "image": "pypi",
        "site": "pypi",
    }


def test_the_page_for_pypi_installs_from_there_and_has_no_relative_link() -> None:
    script = runpy.run_path(str(ROOT / "tools/release"))
    page = script["registry_page"](ROOT / "README.md", ROOT, REPOSITORY, "1.2.3")
    assert "pip install trinamo" in page
    assert re.findall(r"\]\((?!https://).*|not on PyPI", page) == []
    assert f"({REPOSITORY}/raw/v1.2.3/docs/images/finding.png)" in page


@pytest.mark.parametrize(
    ("repository", "link", "expected"),
    [
        (REPOSITORY, "docs/bugs/chaos.md#races", f"{SITE}bugs/chaos/#races"),
        (REPOSITORY, "docs/reference/index.md", f"{SITE}reference/"),
        (REPOSITORY, "SECURITY.md", f"{SITE}security/"),
        (REPOSITORY, "#limits", f"{SITE}#limits"),
        (REPOSITORY, "docs/recipes/a.py", f"{REPOSITORY}/blob/v1.2.3/docs/recipes/a.py"),
        (REPOSITORY, "client/README.md", f"{REPOSITORY}/blob/v1.2.3/client/README.md"),
        ("https://github.com/OWNER/Fork", "docs/a.md", "https://owner.github.io/Fork/a/"),
        ("https://github.com/OWNER/OWNER.github.io", "docs/a.md", "https://owner.github.io/a/"),
        ("https://example.invalid/a/b", "docs/a.md", "https://example.invalid/a/b/blob/v1.2.3/docs/a.md"),
    ],
)
def test_a_link_leads_to_the_website_if_that_has_the_page(tmp_path, repository, link, expected):
    target = tmp_path / link.partition("#")[0]
    target.parent.mkdir(parents=True, exist_ok=True)
    target.touch()
    (tmp_path / "README.md").write_text(f"[text]({link})")
    registry_page = runpy.run_path(str(ROOT / "tools/release"))["registry_page"]
    assert registry_page(tmp_path / "README.md", tmp_path, repository, "1.2.3") == f"[text]({expected})"


@pytest.mark.soak
def test_the_dependencies_resolve_everywhere_and_one_without_wheels_does_not(tmp_path: Path) -> None:
    runpy.run_path(str(ROOT / "tools/release"))["check_platforms"](tmp_path)
    find_problems = runpy.run_path(str(ROOT / "tools/wheels.py"))["find_problems"]
    platforms = ["x86_64-pc-windows-msvc", "aarch64-pc-windows-msvc"]
    [problem] = find_problems(tmp_path / "bin/uv", ["rocksdict==0.3.29"], ["3.14"], platforms)
    assert problem.startswith("Python 3.14 on aarch64-pc-windows-msvc: ")


def test_the_installation_page_names_each_package_that_lacks_a_wheel() -> None:
    gaps = runpy.run_path(str(ROOT / "tools/wheels.py"))["GAPS"]
    page = (ROOT / "docs/start/install.md").read_text().lower()
    assert [name for name in gaps if name not in page] == []


@pytest.mark.soak  # it takes over a minute, and each release runs the script itself
@pytest.mark.slow
@needs("node")
def test_the_script_builds_the_packages_and_the_website(tmp_path: Path) -> None:
    if not (ROOT / ".git").exists():
        pytest.skip("needs a git checkout")
    (tmp_path / "python").mkdir()
    (tmp_path / "python/trinamo-0.0.1-py3-none-any.whl").touch()  # it must not be uploaded
    options = ["--repository", REPOSITORY, "--output", tmp_path, "--unreleased", "--no-image", "--no-resolve"]
    subprocess.run([ROOT / "tools/release", VERSION, *options], check=True)
    [wheel] = tmp_path.glob("python/*.whl")
    with zipfile.ZipFile(wheel) as archive:
        metadata = archive.read(f"trinamo-{VERSION}.dist-info/METADATA").decode()
    assert f"Project-URL: Repository, {REPOSITORY}\n" in metadata
    assert f"Project-URL: Documentation, {SITE}\n" in metadata
    links = re.findall(rf"\]\({SITE}([^)#]*)#?([^)]*)\)", metadata)
    assert len(links) > 10
    for page, anchor in links:
        html = (tmp_path / "site" / page / "index.html").read_text()
        assert f'rel="canonical" href="{SITE}{page}"' in html
        assert not anchor or f'id="{anchor}"' in html
    with tarfile.open(tmp_path / f"npm/trinamo-{VERSION}.tgz") as archive:
        package = json.load(archive.extractfile("package/package.json"))
    assert package["repository"]["url"] == f"git+{REPOSITORY}.git"
    assert package["homepage"] == SITE
    assert "vitest" in package["peerDependencies"]
