"""Outside `trinamo run`, the package starts one server for the runner. `uvx` is a script here, which fetches nothing."""

import os
import signal
import subprocess
import sys
import time

import pytest

import other_release
from dynamodb.support.server import serving
from javascript.workspace import SECONDS_MAX, script
from toolchains import needs
from trinamo.base.release import RELEASE

pytestmark = [pytest.mark.slow, needs("node")]

SHORT = 'import { ids } from "../src/notes"; test("a", async () => expect(await ids()).toEqual(["init"]));'


def wait_until(condition):
    deadline = time.monotonic() + SECONDS_MAX / 10
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def has_ended(pid):
    state = subprocess.run(["ps", "-o", "stat=", "-p", str(pid)], capture_output=True, check=False).stdout
    return state.strip()[:1] in (b"", b"Z")


@pytest.fixture
def project(project):
    for name in ("short-1", "short-2", "short-3"):
        (project.folder / f"test/{name}.test.ts").write_text(SHORT)
    return project


@pytest.mark.parametrize(
    "command",
    [
        ("vitest", "run"),
        pytest.param(("vitest", "run", "--pool=threads"), marks=pytest.mark.soak),
        ("jest", "--no-cache"),
    ],
    ids=["vitest-forks", "vitest-threads", "jest"],
)
def test_all_workers_share_one_server_that_ends_with_the_runner(project, command):
    assert "trinamo:" not in project.run(*command, "short", "--maxWorkers=2")
    (server,) = project.servers()
    wait_until(lambda: has_ended(server) and not any(project.temporary.glob("trinamo-*")))


@pytest.mark.soak_cases("command0")
@pytest.mark.parametrize("command", [("vitest", "run"), ("jest",)])
def test_a_server_of_another_release_is_refused(project, tmp_path, command):
    with serving(prefix=other_release.prefix(tmp_path)) as server:
        output = project.run(*command, "short-1", status=1, TRINAMO_URL=server.url)
        assert server.view("sandboxes") == {"sandboxes": []}
    assert f"trinamo: the server at {server.url} has Trinamo " in output
    assert f", but the npm package has {RELEASE}: install the same version for both" in output


def test_the_server_ends_if_the_runner_is_killed(project):
    (project.folder / "test/endless.test.ts").write_text(
        'test("a", () => new Promise(() => require("node:fs").writeFileSync("running", "")));'
    )
    with project.start("jest", "endless") as runner:
        try:
            wait_until((project.folder / "running").exists)
            (server,) = project.servers()
            assert not has_ended(server)
        finally:
            os.kill(runner.pid, signal.SIGKILL)
    wait_until(lambda: has_ended(server))


def test_later_files_learn_how_the_server_has_ended(project):
    """The keeper's result is what a test file reads."""
    (project.folder / "test/kill.test.ts").write_text("""
        import { copyFileSync, readdirSync, readFileSync } from "node:fs";
        test("a", async () => {
          const folder = readdirSync(".tmp").find((name) => name.startsWith("trinamo-"));
          process.kill(Number(readFileSync("starts", "utf8")), "SIGKILL");
          do copyFileSync(`.tmp/${folder}/result`, "result");
          while (readFileSync("result", "utf8").includes("variables"));
        });
    """)
    assert "the server at http://127.0.0.1:" in project.run("jest", "kill", status=1)
    assert "it ended with SIGKILL" in (project.folder / "result").read_text()


def test_the_state_of_a_killed_runner_with_the_same_id_is_not_used(project):
    """After the restart of a container, processes get the same ids again."""
    (project.folder / "test/state.test.ts").write_text(
        'test("a", () => require("node:fs").cpSync(".tmp", "left", { recursive: true }));'
    )
    project.run("jest", "state")
    (left,) = (project.folder / "left").glob("trinamo-*")
    (left / "keeper").write_text(str(os.getpid()))
    wait_until(lambda: has_ended(*project.servers()))
    digest = left.name.rpartition("-")[2]
    project.run("/bin/sh", "-c", f'/bin/mv "{left}" .tmp/trinamo-$$-{digest} && exec jest short-1')


def test_each_package_of_a_monorepo_gets_its_own_tables(project):
    other = project.folder / "packages/other"
    other.mkdir(parents=True)
    (other / "package.json").write_text('{"trinamo": {"init": "tables.json"}}')
    tables = (project.folder / "tables.json").read_text()
    (other / "tables.json").write_text(tables.replace('"init"', '"other"'))
    (other / "short-1.test.ts").write_text(SHORT.replace("../", "../../").replace("init", "other"))
    assert "2 passed" in project.run("vitest", "run", "--no-isolate", "--maxWorkers=1", "short-1")

    project.configure()
    output = project.run("trinamo", "run", "--", "jest", "packages/other", status=1)
    assert f"{other / 'package.json'} names templates, but `trinamo run` has no tables" in output


def test_the_package_installs_its_own_server_once_even_after_an_interruption(project):
    (project.bin / "trinamo").unlink()
    script(project.bin / "uv", 'if [ "$1" = pip ]; then kill -9 $PPID; fi')
    project.run("trinamo", "--version", status=-signal.SIGKILL)
    script(project.bin / "uv", "echo no network >&2; exit 1")
    assert "uv could not install the server:\nno network" in project.run("trinamo", "--version", status=1)
    (project.bin / "uv").unlink()

    (project.bin / "python3").symlink_to(os.path.realpath(sys.executable))
    (project.folder / ".gitignore").write_text("*.py")
    for name in ("a.cjs", "b.cjs"):
        (project.folder / name).write_text('require("node:test")("a", () => require("trinamo").usage());')
    command = ("node", "--import=trinamo/register", "--test", "--test-concurrency=2", "a.cjs", "b.cjs")
    assert project.run(*command).count("installing the server") == 1
    assert "installing" not in project.run("trinamo", "run", "--", "node", "-e", "process.exit(7)", status=7)
    (project.bin / "python3").unlink()
    assert "the server needs uv" in project.run("trinamo", "--version", status=1)


FAKE_PYTHON = """
case "$2 $3" in
  "-c "*) exec "{real}" -c "import sys; sys.version_info = {version}; $3" ;;
  "-m venv") exec "{real}" -c '
import pathlib, sys
for name in ("python", "trinamo"):
    program = pathlib.Path(sys.argv[1], "bin", name)
    program.parent.mkdir(exist_ok=True)
    program.write_text("#!/bin/sh\\necho \\"made with {version}\\"")
    program.chmod(0o755)' "$4" ;;
esac
"""


def fake_python(path, *version):
    """The commands in its environments only print its version."""
    script(path, FAKE_PYTHON.format(real=sys.executable, version=version))


def test_a_python_without_all_wheels_is_used_until_another_is_installed(project):
    (project.bin / "trinamo").unlink()
    fake_python(project.bin / "python3", 3, 15)
    assert project.run("trinamo", "--version").endswith("once\nmade with (3, 15)\n")
    assert project.run("trinamo", "--version") == "made with (3, 15)\n"
    fake_python(project.bin / "python3.14", 3, 14)
    assert project.run("trinamo", "--version").endswith("once\nmade with (3, 14)\n")
    assert project.run("trinamo", "--version") == "made with (3, 14)\n"


def test_uv_takes_a_newer_python_if_it_gets_none_with_all_wheels(project):
    (project.bin / "trinamo").unlink()
    fake_python(project.bin / "newest", 3, 15)
    venv = 'echo "$4" >> requests; [ "$4" = ">=3.14" ] && newest -I -m venv "$5"'
    script(project.bin / "uv", f'if [ "$1" = venv ]; then {venv}; fi')
    assert project.run("trinamo", "--version").endswith("made with (3, 15)\n")
    assert (project.folder / "requests").read_text().split() == [">=3.14,<3.15", ">=3.14"]


def test_a_file_may_lose_its_environment(project):
    (project.folder / "test/lost.test.ts").write_text(SHORT + "afterAll(() => { process.env = undefined; });")
    project.run("jest", "lost")


def test_uvx_runs_only_the_source_that_the_user_names(project):
    (project.bin / "trinamo").unlink()
    script(project.bin / "uvx", 'echo "cannot find $3" >&2; exit 1')
    output = project.run("jest", "short-1", status=1)
    assert "the server needs uv, or Python 3.14 or newer" in output

    project.configure(init="tables.json", **{"from": "../checkout"})
    assert "cannot find ../checkout" in project.run("jest", "short-1", status=1)

    expected = '"$1 $2 $3 $4" = "--quiet --from ../checkout trinamo"'
    script(project.bin / "uvx", f"[ {expected} ] || exit 1; shift 4; {project.server_script}")
    project.run("jest", "short-1")


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"init": "missing.yaml"}, "'missing.yaml' does not exist"),
        ({"inti": "tables.json"}, 'not "inti"'),
        ({"flags": "--throttling"}, '"trinamo.flags" must be a list of strings'),
    ],
)
def test_a_wrong_setting_is_named(project, settings, message):
    project.configure(**settings)
    assert message in project.run("jest", "short-1", status=1)


def test_a_failed_start_shows_no_value_of_a_parameter_or_flag(project):
    project.configure(
        init="missing.yaml", parameters={"Motto": "sesame"}, flags=["--control-token", "sesame"]
    )
    output = project.run("jest", "short-1", status=1)
    assert ("run --init=missing.yaml REDACTED" in output, "sesame" in output) == (True, False), output


def test_a_package_can_choose_one_node(project):
    (project.folder / "test/nodes.test.ts").write_text("""
        test("a", async () => {
          const response = await fetch(`${process.env.TRINAMO_URL}/_trinamo/cluster`);
          expect((await response.json()).nodes).toHaveLength(1);
        });
    """)
    project.configure(init="tables.json", nodes=1)
    assert "2 passed" in project.run("jest", "nodes.test", "short-1")


def test_settings_keep_regions_apart_and_let_a_host_pass(project):
    (project.folder / "test/settings.test.ts").write_text("""
        import { DynamoDB } from "@aws-sdk/client-dynamodb";
        const tables = async (options: object) => (await new DynamoDB(options).listTables()).TableNames;
        test("regions", async () => {
          expect([await tables({}), await tables({ region: "ap-south-1" })]).toEqual([["notes"], []]);
        });
        test("host", () => expect(tables({ endpoint: "http://other.invalid" })).rejects.toThrow("offline"));
    """)
    project.configure(init="tables.json", regions=True, passThrough=["other.invalid"])
    project.run("jest", "settings")


def test_dev_says_that_it_does_not_use_the_templates_of_package_json(project):
    def has_note(*flags):
        command = project.programs / "trinamo", "dev", "--port=x"
        return 'does not use "trinamo.init"' in project.run(*command, *flags, status=2)

    assert has_note()
    assert not has_note("--init=tables.json")
    project.configure()
    assert not has_note()


def test_a_client_of_another_emulator_keeps_the_keys_that_it_is_given(project):
    (project.folder / "test/keys.test.ts").write_text("""
        import { ListQueuesCommand, SQSClient } from "@aws-sdk/client-sqs";
        test("a", async () => {
          const requestHandler = { handle: (request) => Promise.reject(new Error(request.headers.authorization)) };
          const sqs = new SQSClient({ requestHandler, credentials: { accessKeyId: "OWN", secretAccessKey: "a" } });
          await expect(sqs.send(new ListQueuesCommand({}))).rejects.toThrow("Credential=OWN/");
        });
    """)
    output = project.run("jest", "keys.test", AWS_ENDPOINT_URL="http://127.0.0.1:9", AWS_ACCESS_KEY_ID="OWN")
    assert ("1 passed" in output, "testKeys" in output) == (True, False), (
        output
    )  # only a failure gets the note
