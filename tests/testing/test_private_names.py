"""Only the files of `testing/patches/` use private names of other libraries, so a new version breaks one file."""

import ast
import re
from pathlib import Path

import pytest

import trinamo.server
import trinamo.testing

TESTING = Path(trinamo.testing.__file__).parent
PRIVATE = re.compile(r"_[a-z]\w*")
DOCUMENTED = {"_getframe", "_current_frames", "_exit", "_replace", "_asdict", "_fields", "_field_defaults"}
SENSORS = {f"side_effects/{name}.py" for name in ("drivers", "files", "origins", "processes", "sockets")}
"""They list what they watch in dozens of other libraries, and skip a name that is missing."""
SHARED_WORDS = {"_server"}
"""moto's server and our own clusters both have such a member."""


def is_own(node):
    return ast.unparse(node) in ("self", "cls", "super()")


def used(tree):
    """Yield the private names that a file reads from other objects, imports, or spells in a string."""
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(owner, name) if not is_own(owner):
                names = [name]
            case ast.Constant(str(text)) if re.fullmatch(r"[\w.:]+", text):
                names = re.split("[.:]", text)
            case ast.ImportFrom(str(module), aliases) if not module.startswith("trinamo"):
                names = [*module.split("."), *(each.name for each in aliases)]
            case ast.Import(aliases):
                names = [part for each in aliases for part in each.name.split(".")]
            case _:
                continue
        yield from (name for name in names if PRIVATE.fullmatch(name) and name not in DOCUMENTED)


def defined(tree):
    for node in ast.walk(tree):
        match node:
            case ast.FunctionDef(name) | ast.AsyncFunctionDef(name) | ast.Name(name, ast.Store()):
                yield name
            case ast.Attribute(owner, name, ast.Store()) if is_own(owner):
                yield name


def misplaced(texts, also_own=frozenset()):
    trees = {path: ast.parse(text) for path, text in texts.items()}
    patched = {name for path, tree in trees.items() if path.startswith("patches/") for name in used(tree)}
    own = {name for tree in trees.values() for name in defined(tree)} | also_own
    return sorted(
        {
            f"{path} {name}"
            for path, tree in trees.items()
            for name in used(tree)
            if not path.startswith("patches/") and not name.startswith(("_trinamo", "_dynamodb"))
            if name in patched - SHARED_WORDS or (name not in own and path not in SENSORS)
        }
    )


@pytest.fixture(scope="module")
def texts():
    return {path.relative_to(TESTING).as_posix(): path.read_text() for path in TESTING.rglob("*.py")}


def test_only_patches_use_private_names_of_other_libraries(texts):
    server = "".join(path.read_text() for path in Path(trinamo.server.__file__).parent.rglob("*.py"))
    assert misplaced(texts, set(re.findall(r"self\.(_\w+)", server))) == []


def test_a_private_name_outside_patches_is_reported():
    planted = {
        "patches/botocore.py": "client._endpoint",
        "a.py": "from _pytest import runner\ngetattr(client, '_signer')\nclient._endpoint\ncluster._thread",
        "b.py": "self._endpoint = self._thread = sys._getframe()",
    }
    assert misplaced(planted) == ["a.py _endpoint", "a.py _pytest", "a.py _signer"]


def test_one_file_names_the_method_through_which_botocore_sends(texts):
    assert [path for path, text in texts.items() if "_make_request" in text] == ["patches/botocore.py"]
