"""A change of the public surface shows in the diff of `public_surface.txt`."""

from project.public_surface import present_lines, recorded_lines


def test_the_recorded_surface_is_current() -> None:
    advice = (
        "run PYTHONPATH=tests python -m project.public_surface; a removed line needs a step in the changelog"
    )
    assert sorted(present_lines() ^ recorded_lines()) == [], advice
