"""Chaos finds the names that a module declares, in every form of declaration."""

import pytest

from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

DECLARED = {
    "let a, b;": "a b",
    "let a = f(x, y), // it's one, too\n  /* c, */ b = [x, { y, z }]\nf(x, y)\nvar c": "a b c",
    "export const { a, key: b, inner: { c = f(x, y) }, 'x-y': [, d], ...e } = x, f = 1;": "a b c d e f",
    "let{a}=x,[b]=y;function c(x,y){}class d{}": "a b c d",
    r"""let a = "\", x(", b = ';', c = /[/(]'/g, d = x / 2, e = f(y) / 2, f;""": "a b c d e f",
    "let a = `(, x ${f(`'${{ x, y }}`)} ;`, b = () => { return /[)]/; }, c;": "a b c",
    "let größe, $b\nimport x, { y } from 'z'": "größe $b",
    "letter = 1, x = 2;\nfunction a() {\n  let x, y;\n}": "a",
    "let a = (`": "a",
}


def test_each_name_of_a_declaration_is_found(project, workspace):
    script = """
        const { declarationsIn } = require(process.argv[1]);
        for (const source of process.argv.slice(2)) console.log([...declarationsIn(source).keys()].join(" "));
    """
    module = workspace / "node_modules/trinamo/dist/chaos/declarations.js"
    assert project.run("node", "-e", script, str(module), *DECLARED).splitlines() == list(DECLARED.values())


def test_instrumenting_a_module_changes_no_string_and_no_destructured_library(project, workspace):
    source = """import fs from "node:fs"; import util from "node:util";
const { promises } = fs, { format } = util;
setImmediate(() => console.log("a;const{b}=c", format === util.format, util.types.isProxy(promises.readFile)));
"""
    script = """
        const [, folder, source] = process.argv, path = `${process.cwd()}/instrumented.mjs`;
        const { instrument, REGISTER } = require(`${folder}/instrument.js`);
        globalThis[Symbol.for(REGISTER)] = require(`${folder}/modules.js`).register;
        fs.writeFileSync(path, instrument(source, path, "module"));
        import(path);
    """
    printed = project.run("node", "-e", script, str(workspace / "node_modules/trinamo/dist/chaos"), source)
    assert printed.split() == ["a;const{b}=c", "true", "false"]
