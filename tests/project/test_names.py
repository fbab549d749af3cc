"""A type's name has one meaning in the bug finder, and the type of JSON is defined once."""

import re
from collections import defaultdict
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUG_FINDER = (
    "bugs",
    "cli/run/chaos_adapter",
    "server/layers/advice",
    "server/layers/behaviors",
    "server/repeats",
    "testing/callers",
    "testing/chaos_adapter",
    "testing/side_effects",
)
TYPE = re.compile(r"^class ([A-Z]\w*)|^([A-Z][a-z]\w*)(?:: TypeAlias)? = ", re.MULTILINE)


def files_by_type(folders):
    found = defaultdict(list)
    for path in (path for folder in folders for path in folder.rglob("*.py")):
        for name, alias in TYPE.findall(path.read_text(encoding="utf-8")):
            found[name or alias].append(path.relative_to(ROOT).as_posix())
    return found


def test_no_two_types_of_the_bug_finder_share_a_name():
    files = files_by_type(ROOT / "tools/trinamo" / folder for folder in BUG_FINDER)
    assert "Finding" in files
    assert {name: paths for name, paths in files.items() if len(paths) > 1} == {}


def test_the_type_of_json_is_defined_once():
    assert files_by_type(ROOT.glob("*/trinamo"))["Tree"] == ["runtime/trinamo/base/trees.py"]
