"""Programs keep working: the public surface only grows (docs/reference/upgrading.md)."""

from pathlib import Path

import pytest

from project import public_surface
from project.public_surface import broken, present_lines, recorded_lines


@pytest.fixture(scope="module")
def present() -> set[str]:
    return present_lines()


def test_everything_that_was_ever_public_can_still_be_used(present: set[str]) -> None:
    assert broken(recorded_lines(), present) == [], "keep the old form as a deprecated alias"


def test_everything_that_is_public_is_recorded(present: set[str]) -> None:
    advice = "if it is meant to stay for ever, run: PYTHONPATH=tests python -m project.public_surface"
    assert sorted(present - recorded_lines()) == [], advice


@pytest.mark.slow
def test_recording_only_adds(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, present: set[str]) -> None:
    monkeypatch.setattr(public_surface, "RECORD", tmp_path / "surface.txt")
    public_surface.RECORD.write_text("Table.removed()\n")
    public_surface.record()
    assert recorded_lines() == {*present, "Table.removed()"}


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("f(a)", "g(a)"),
        ("f(a)", "f(b)"),
        ("f(a)", "f"),
        ("f(a)", "async f(a)"),
        ("f(a, b)", "f(b, a)"),
        ("f(a, b=)", "f(a)"),
        ("f(a, b=)", "f(a, b)"),
        ("f(a, b=)", "f(a, *, b=)"),
        ("f(a, b=)", "f(a, c=, b=)"),
        ("f(a)", "f(a, /)"),
        ("f(a)", "f(a, b)"),
        ("f(a)", "f(a, *, b)"),
        ("f(*, a=)", "f(*, b=)"),
        ("f(*more)", "f(a=, *more)"),
        ("f(**more)", "f()"),
    ],
)
def test_a_change_that_breaks_a_call_is_reported(old: str, new: str) -> None:
    assert broken([old], [new]) == [old]


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("f(a)", "f(a=)"),
        ("f(a)", "f(a, b=, *, c=)"),
        ("f(a, /)", "f(b)"),
        ("f(*, a=, b=)", "f(b=, *, a=)"),
        ("f(*more)", "f(*others)"),
    ],
)
def test_a_change_that_keeps_all_calls_is_allowed(old: str, new: str) -> None:
    assert broken([old], [new]) == []
