"""Only the files of `testing/patches/` use private names of other libraries, so a new version breaks one file."""

import ast
import re
from pathlib import Path

import pytest

import trinamo.server
import trinamo.testing
from trinamo.testing.patches.private_names import OPTIONAL, REPORTED, REQUIRED

TESTING = Path(trinamo.testing.__file__).parent
TABLE = TESTING / "patches/private_names.py"
PRIVATE = re.compile(r"_[a-z]\w*")
DOCUMENTED = {"_getframe", "_current_frames", "_exit", "_replace", "_asdict", "_fields", "_field_defaults"}
SENSORS = {f"side_effects/{name}.py" for name in ("drivers", "files", "origins", "processes", "sockets")}
"""They list what they watch in dozens of other libraries, and report a name that is missing."""
SHARED_WORDS = {"_server"}
"""moto's server and our own clusters both have such a member."""


def is_own(node):
    return ast.unparse(node) in ("self", "cls", "super()")


def used(tree, private=PRIVATE):
    """Yield the private names that a file reads from other objects, imports, or spells in a string."""
    for node in ast.walk(tree):
        match node:
            case ast.JoinedStr(parts):  # its texts are only parts of words
                for part in parts:
                    if isinstance(part, ast.Constant):
                        part.value = ""
                continue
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
        yield from (name for name in names if private.fullmatch(name) and name not in DOCUMENTED)


def defined(tree):
    for node in ast.walk(tree):
        match node:
            case ast.ClassDef(name):
                yield name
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
    return {
        path.relative_to(TESTING).as_posix(): path.read_text()
        for path in TESTING.rglob("*.py")
        if path != TABLE
    }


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


ANY_PRIVATE = re.compile(r"_(?!trinamo|TRINAMO|dynamodb)[A-Za-z]\w*")
SENSOR_PATH = re.compile(r'"[\w.]+:[\w.,]+"')
"""`before_library_call` checks these itself."""
NOT_PRIVATE = {"_value_", "_started", "_low", "_HANDLER"}
"""A documented member of enums, a file of an export, a placeholder of an expression, and a variable of Lambda."""


def foreign_names(texts):
    """Return the private names that the files use and do not define. In `patches/`, our own names count too."""
    trees = {path: ast.parse(SENSOR_PATH.sub('""', text)) for path, text in texts.items()}
    own = {name for tree in trees.values() for name in defined(tree)}
    found = set()
    for path, tree in trees.items():
        is_patch = path.parent.name == "patches" and path.name != "own_client.py"
        found |= {name for name in used(tree, ANY_PRIVATE) if is_patch or name not in own}
    return found - NOT_PRIVATE


@pytest.mark.slow
def test_the_table_has_each_private_name_of_the_source_and_no_other():
    paths = {path for folder in trinamo.__path__ for path in Path(folder).rglob("*.py")} - {TABLE}
    texts = {path: path.read_text() for path in paths}
    rows = [path for use in (*REQUIRED, *REPORTED) for path in use.paths]
    rows += [f":{name}" for names in OPTIONAL.values() for name in names]
    listed = {word.rstrip("_") for row in rows for word in re.findall(r"\w+", row)}
    assert sorted(foreign_names(texts) - listed) == []
    members = {word.rstrip("_") for row in rows for word in re.findall(r"\b_\w+", row.partition(":")[2])}
    assert members - set(re.findall(r"\b_\w+", "".join(texts.values()))) == set()


def test_a_new_private_name_is_found_in_any_package():
    planted = {
        Path("world/a.py"): "trio._NEW, node._log\nself._log = self._pool = None",
        Path("patches/b.py"): "getattr(client, '_pool')",
    }
    assert foreign_names(planted) == {"_NEW", "_pool"}
