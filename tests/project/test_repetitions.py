"""The list of repetitions names only tests that exist."""

from pathlib import Path

from repetitions import REPETITIONS


def test_each_repetition_names_a_test_function():
    for repetition in REPETITIONS:
        path, name = repetition.partition("[")[0].split("::")
        assert f"def {name}(" in (Path(__file__).parents[1] / path).read_text(encoding="utf-8"), repetition
