"""A reader can follow docs/testing/stream-handlers.md from its first block to its last."""

import os
import re
import sys
from contextlib import ExitStack

import pytest

from dynamodb.support.server import wait_until
from javascript.workspace import ROOT, Project, script
from project.test_readme import BLOCK, READY, read_until
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

PAGE = (ROOT / "docs/testing/stream-handlers.md").read_text(encoding="utf-8")
OUTCOME = re.compile(r'(?P<command>.*?)(?: +# (?P<verb>prints|fails with) "(?P<text>.*)")?')
# CDK's command asks AWS for the account. So this runs the app as that command would.
CDK = """export CDK_OUTDIR=cdk.out CDK_CONTEXT_JSON='{"aws:cdk:enable-path-metadata": true, "aws:cdk:enable-asset-metadata": true}'
eval "$4"
"""


def on_terminal(command):
    return f"{sys.executable} -c 'import pty, sys; pty.spawn(sys.argv[1:])' {command}"


def test_the_page_goes_as_it_says(workspace, tmp_path):
    project = Project(workspace, tmp_path)
    programs = project.folder / "node_modules/.bin"
    programs.mkdir(parents=True)
    script(programs / "cdk", CDK)
    (project.folder / "package-lock.json").write_text("{}")
    (project.folder / "package.json").write_text("{}")
    variables = {
        "PATH": os.pathsep.join(map(str, (project.bin, project.programs, os.environ["PATH"]))),
        "npm_config_offline": "true",
    }
    blocks, prose_from = list(BLOCK.finditer(PAGE)), 0
    with ExitStack() as server:
        for block, after in zip(blocks, [*blocks[1:], None], strict=True):
            code, prose, prose_from = block["code"], PAGE[prose_from : block.start()], block.end()
            if block["language"] == "json":
                (project.folder / "package.json").write_text(f"{{{code}}}")
            elif block["language"] == "ts":
                edit(project.folder / re.findall(r"`([\w./]+\.m?ts)`", prose)[-1], prose, code)
            elif "trinamo dev" in code:
                words = [*code.split()[1:], "--port", "0"]
                process = server.enter_context(project.start(*words, **variables))
                server.callback(process.terminate)
                variables["TRINAMO_URL"] = READY.search(read_until(process, "trinamo ready"))["url"]
            elif after and after["language"] == "text":
                shown = re.escape(after["code"].strip()).replace("…", ".*")

                def is_shown(code=code, shown=shown):
                    return re.search(shown, project.run("bash", "-c", on_terminal(code), **variables))

                wait_until(is_shown, "the command prints what the page shows", 60)
            elif block["language"] == "sh" and not block["note"].startswith("not run"):
                for line in map(OUTCOME.fullmatch, code.splitlines()):
                    # Only the commands for the dev cluster get its address, which stands for the default one.
                    own = variables | ({"TRINAMO_URL": ""} if "vitest" in line["command"] else {})
                    status = int(line["verb"] == "fails with")
                    assert (line["text"] or "") in project.run(
                        "bash", "-c", line["command"], status=status, **own
                    )


def edit(file, prose, code):
    file.parent.mkdir(exist_ok=True)
    if "Append" in prose:
        code = f"{file.read_text()}\n{code}"
    elif "replace the line" in prose:
        code, count = re.subn(r" *const total = .*\n", lambda _: code, file.read_text())
        assert count == 1
    file.write_text(code)
