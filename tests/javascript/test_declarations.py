"""Chaos finds the names that a module declares, and instruments the module without changing what it does."""

import json

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

PARSING = PROJECT.with_name("parsing")
DECLARED = {
    "let a, b;": "a b",
    "let a = f(x, y), // it's one, too\n  /* c, */ b = [x, { y, z }]\nf(x, y)\nvar c": "a b c",
    "export const { a, key: b, inner: { c = f(x, y) }, 'x-y': [, d], ...e } = x, f = 1;": "a b c d e f",
    "let{a}=x,[b]=y;function c(x,y){}class d{}": "a b c d",
    r"""let a = "\", x(", b = ';', c = /[/(]'/g, d = x / 2, e = f(y) / 2, f;""": "a b c d e f",
    "let a = `(, x ${f(`'${{ x, y }}`)} ;`, b = () => { return /[)]/; }, c;": "a b c",
    "let größe, $b\nimport x, { y } from 'z'": "größe $b",
    "letter = 1, x = 2;\nfunction a() {\n  let x, y;\n}": "a",
    "/** a */ const a = `\nconst x = 1`; /* b */ function b() { var y; }": "a b",
    "if (x) { var a; let y; }": "a",
}


@pytest.fixture
def project(workspace):
    return Project(workspace, PARSING)


def test_each_name_of_a_declaration_is_found(project):
    assert project.run("node", "tools/declared.cjs", *DECLARED).splitlines() == list(DECLARED.values())


def test_instrumenting_wraps_the_exports_and_changes_no_string_position_or_library(project):
    command = ("node", "tools/describe.cjs", "strings.mjs", "borrowed.mjs", "hoisted.mjs", "class.mjs")
    before = json.loads(project.run(*command))
    (warning,) = project.run("node", "tools/instrument.cjs").splitlines()
    assert json.loads(project.run(*command)) == {
        name: each | {"isWrapped": True} for name, each in before.items()
    }
    assert before["borrowed.mjs"] == {"result": [True, False], "isWrapped": False}
    assert warning.startswith("chaos cannot parse src/unknown.mjs")
    assert (project.folder / "src/unknown.mjs").read_text() == (PARSING / "src/unknown.mjs").read_text()
