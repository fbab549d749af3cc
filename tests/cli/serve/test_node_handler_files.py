"""How `--function` and `--trigger` find a Node.js handler. tests/javascript/test_handlers.py runs such handlers."""

import sys
from pathlib import Path

import click
import pytest

from cli.serve.test_python_handlers import TEMPLATE, specs_of, write

FLAGS = "--init", "template.yaml", "--function", "Fares"
NODE = Path("bin/node.exe" if sys.platform == "win32" else "bin/node")


@pytest.fixture(autouse=True)
def _project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    monkeypatch.delenv("NODE_PATH", raising=False)
    write(NODE, "")
    NODE.chmod(0o755)
    Path("node_modules/esbuild").mkdir(parents=True)


def declare(handler, files, metadata=""):
    write("template.yaml", TEMPLATE.replace("app.handler", handler) + f"    Metadata: {{{metadata}}}\n")
    for name in files.split():
        write(f"fare code/{name}", "")


def module_of(*flags):
    module = specs_of(*flags)[0].handler.node_module
    return module.file.relative_to(Path("fare code").resolve()).as_posix(), module.export, module.needs_bundle


@pytest.mark.parametrize(
    ("handler", "files", "expected"),
    [
        ("app.handler", "app.ts app.cjs app.mjs app.js", ("app.js", "handler", False)),
        ("app.handler", "app.ts app.cjs app.mjs", ("app.mjs", "handler", False)),
        ("app.handler", "app.ts app.cjs", ("app.cjs", "handler", False)),
        ("./v1.2/app.fares.add", "v1.2/app.mts", ("v1.2/app.mts", "fares.add", True)),
        ("/lib/on-ride.run", "lib/on-ride.js", ("lib/on-ride.js", "run", False)),
        ("app.handler", "app/index.js", ("app/index.js", "handler", False)),
    ],
)
def test_the_handler_names_a_file_and_an_export(handler, files, expected, capsys):
    declare(handler, files)
    assert module_of(*FLAGS) == expected
    assert (
        f"Fares runs {handler} in {Path('fare code', expected[0]).resolve()}, with "
        in capsys.readouterr().err
    )
    assert module_of("--trigger", f"rides=fare code/{handler}") == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    "entries", ["[other.js, a/app.js, b/app.js]", "[b/app]", "b/app.js", "[7, b/app.js]"]
)
def test_an_entry_point_of_sam_is_bundled(entries):
    declare(
        "b/app.handler",
        "other.js a/app.js b/app.js dist/app.js",
        f"BuildProperties: {{EntryPoints: {entries}}}",
    )
    assert module_of(*FLAGS) == ("b/app.js", "handler", True)
    assert module_of(*FLAGS[:-1], "Fares=dist/app.handler") == ("dist/app.js", "handler", False)


@pytest.mark.parametrize("suffix", ["js", "ts"])
def test_only_a_flag_may_name_a_file_with_a_dot(suffix):
    declare("stack.fares.handler", f"stack.{suffix} stack.fares.{suffix}")
    assert module_of(*FLAGS)[:2] == (f"stack.{suffix}", "fares.handler")
    assert module_of(*FLAGS[:-1], "Fares=stack.fares.handler")[:2] == (f"stack.fares.{suffix}", "handler")


def test_a_flag_can_choose_the_source_beside_compiled_code():
    declare("app.handler", "app.js app.ts")
    assert module_of(*FLAGS[:-1], "Fares=app.ts.handler") == ("app.ts", "handler", True)


def test_a_missing_file_is_not_replaced_by_its_folder():
    declare("lib/app.handler", "lib.js lib/index.js")
    with pytest.raises(click.UsageError, match="there is no file"):
        specs_of(*FLAGS)


def test_python_comes_first_in_every_folder():
    declare("app.handler", "app.js app.py debug.js")
    write("debug.py", "")
    assert specs_of(*FLAGS)[0].handler.node_module is None
    assert specs_of(*FLAGS[:-1], "Fares=debug.show")[0].handler.node_module is None


def test_a_template_alone_needs_no_node_and_names_the_flag(capsys):
    declare("app.handler", "app.ts")
    NODE.unlink()
    assert specs_of("--init", "template.yaml") == ()
    assert "only with --function Fares\n" in capsys.readouterr().err


def test_the_note_for_cdk_does_not_call_the_source_index(capsys):
    declare("index.main", "index.js", "'aws:asset:path': fare code")
    specs_of(*FLAGS)
    assert "for the source, write Fares=FOLDER/FILE.main\n" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("missing", "line"),
    [
        (NODE, r"app\.ts needs `node` on the PATH; install Node\.js"),
        ("node_modules", r"app\.ts needs esbuild; run `npm install -D esbuild`"),
        ("fare code/app.ts", r"needs app\.js, app\.ts or a URL\. Correct the path, or build"),
    ],
)
def test_a_missing_part_stops_the_start(missing, line):
    declare("app.handler", "app.ts")
    Path(missing).rename("away")
    with pytest.raises(click.UsageError, match=line):
        specs_of(*FLAGS)


def test_the_name_of_a_file_is_not_a_handler():
    declare("app.handler", "app.mjs")
    with pytest.raises(click.UsageError, match=r"name the function in that file, as in app\.handler"):
        specs_of(*FLAGS[:-1], "Fares=app.mjs")
