"""A missing toolchain skips its tests with a reason, and fails them in CI."""

import pytest

import toolchains


@pytest.fixture
def programs(tmp_path, monkeypatch):
    """The only folder on the PATH."""
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv(toolchains.REQUIRED, raising=False)
    toolchains.problem.cache_clear()
    yield tmp_path
    toolchains.problem.cache_clear()


def test_a_missing_toolchain_skips_a_test_but_fails_it_in_ci(programs, monkeypatch):
    with pytest.raises(pytest.skip.Exception, match="go is not installed"):
        toolchains.require("go")
    monkeypatch.setenv(toolchains.REQUIRED, "1")
    with pytest.raises(BaseException, match="go is not installed") as ended:
        toolchains.require("go")
    assert ended.type is pytest.fail.Exception


@pytest.mark.parametrize(
    ("version", "problem"), [("1.9.2", "go 1.27 or newer is not installed"), ("1.27.0", None)]
)
def test_an_old_toolchain_counts_as_missing(programs, version, problem):
    (programs / "go").write_text(f"#!/bin/sh\necho go version go{version} linux/amd64\n")
    (programs / "go").chmod(0o755)
    assert toolchains.problem("go") == problem
