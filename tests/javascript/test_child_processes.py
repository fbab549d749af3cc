"""A child process finds none of the developer's credentials, and leaves their dev cluster alone."""

import shutil
from pathlib import Path

import pytest

from dynamodb.support.server import serving
from javascript.test_adapters import RUNNERS
from toolchains import needs
from trinamo.testing.clusters.running import RunningCluster

pytestmark = [pytest.mark.slow, needs("node")]

CHILD = Path(__file__).parents[1] / "testing/children/child.cjs"
CHILDREN = """
import { exec, execFile, execFileSync, execSync, spawnSync } from "node:child_process";
import { devNull } from "node:os";
import { promisify } from "node:util";
const node = process.execPath;
const names = ["AWS_ACCESS_KEY_ID", "AWS_ENDPOINT_URL_DYNAMODB", "AWS_SHARED_CREDENTIALS_FILE", "STAGE"];
const code = ["-p", `${JSON.stringify(names)}.map((each) => process.env[each]).join()`];
const line = `node -p '${code[1]}'`;
const STARTS = {
  execSync: (...options) => execSync(line, ...options),
  execFileSync: (...options) => execFileSync(node, code, ...options),
  spawnSync: (...options) => spawnSync(node, code, ...options).stdout,
  callback: (...options) => new Promise((done) => execFile(node, code, ...options, (_, text) => done(text))),
  exec: async (...options) => (await promisify(exec)(line, ...options)).stdout,
  execFile: async (...options) => (await promisify(execFile)(node, code, ...options)).stdout,
};
for (const [name, start] of Object.entries(STARTS)) {
  test(name, async () => {
    const seen = async (...options) => String(await start(...options)).trim();
    process.env.STAGE = name;
    const ofFile = names.map((each) => process.env[each]).join();
    expect(ofFile).toMatch(/^TRINAMOBOX\\w+,http/);
    expect([await seen(), await seen({ cwd: "." })]).toEqual([ofFile, ofFile]);
    expect(await seen({ env: { ...process.env, STAGE: "own" } })).toBe(ofFile.replace(/\\w+$/, "own"));
    const { PATH } = process.env;
    expect(await seen({ env: { PATH, STAGE: "a=b" } })).toBe(`,,${devNull},a=b`);
    expect(await seen({ env: { PATH, AWS_ACCESS_KEY_ID: "own" } })).toBe("own,,,");
  });
}
"""


@pytest.mark.soak_cases("vitest")
@pytest.mark.parametrize("runner", RUNNERS)
def test_a_child_gets_the_files_environment_or_none_of_the_files_of_aws(project, recorder, runner):
    (project.folder / "test/children.test.ts").write_text(CHILDREN)
    output = project.run(*RUNNERS[runner], "children", TRINAMO_URL=recorder.url, AWS_ACCESS_KEY_ID="REAL")
    assert "6 passed" in output, output


MOCKED = """
jest.mock("child_process");
test("a", () => {
  const mocked = require("child_process");
  mocked.execSync.mockReturnValue("a");
  expect(mocked.execSync("node -v")).toBe("a");
  const real = jest.requireActual("child_process");
  const spies = [jest.spyOn(real, "execSync"), jest.spyOn(process.stderr, "write")];
  real.execSync("node -v", { stdio: "pipe" }); // otherwise Node.js itself writes to stderr
  expect(spies.map((each) => each.mock.calls)).toEqual([[["node -v", { stdio: "pipe" }]], []]);
  jest.restoreAllMocks();
});
"""


def test_the_mocks_and_spies_of_a_test_see_its_own_calls(project, recorder):
    (project.folder / "test/spied.test.ts").write_text(MOCKED)
    assert "1 passed" in project.run(*RUNNERS["jest"], "spied", TRINAMO_URL=recorder.url)


AT_DEV_CLUSTER = """
import { execFileSync } from "node:child_process";
test("a", () => {
  const { PATH, DEV_URL } = process.env;
  const scratch = { PATH, AWS_ACCESS_KEY_ID: "a", AWS_SECRET_ACCESS_KEY: "a", AWS_REGION: "us-east-1" };
  for (const options of [{}, { env: scratch }]) {
    const output = String(execFileSync(process.execPath, ["child.cjs", DEV_URL], options));
    expect(output.includes(`URL, ${process.env.TRINAMO_URL},`)).toBe(process.env.IS_LISTED === "");
  }
});
"""


@pytest.mark.parametrize(("runner", "is_listed"), [("vitest", False), ("jest", True)])
def test_a_child_changes_a_dev_cluster_only_if_that_is_listed(project, runner, is_listed):
    shutil.copy(CHILD, project.folder)
    (project.folder / "test/dev.test.ts").write_text(AT_DEV_CLUSTER)
    with serving("--init", str(project.folder / "tables.json"), "--nodes", "1") as dev:
        developer = RunningCluster(dev.url, None, "us-east-1")
        developer.request("PutItem", {"TableName": "notes", "Item": {"id": {"S": "work"}}})
        listed = [dev.url.replace("127.0.0.1", "localhost")] * is_listed
        project.configure(init="tables.json", nodes=1, passThrough=listed)
        assert "1 passed" in project.run(
            *RUNNERS[runner], "dev.test", DEV_URL=dev.url, IS_LISTED="1" * is_listed
        )
        assert developer.request("Scan", {"TableName": "notes"})["Count"] == 2 - is_listed


WITH_KEYS = """
import { execFileSync } from "node:child_process";
import { DynamoDB } from "@aws-sdk/client-dynamodb";
test("a", async () => {
  const db = new DynamoDB({});
  const item = { id: { S: "work" } };
  await db.putItem({ TableName: "notes", Item: item });
  expect(String(execFileSync(process.execPath, ["-p", "process.env.AWS_ACCESS_KEY_ID"])).trim()).toBe("minio");
  expect([process.env.AWS_ACCESS_KEY_ID, process.env.AWS_SECRET_ACCESS_KEY]).toEqual(["minio", "a:b"]);
  execFileSync(process.execPath, ["child.cjs"]);
  expect((await db.getItem({ TableName: "notes", Key: item })).Item).toBeUndefined();
});
"""


def test_with_test_keys_a_child_still_reaches_the_sandbox(project):
    shutil.copy(CHILD, project.folder)
    (project.folder / "test/keys.test.ts").write_text(WITH_KEYS)
    (project.folder / ".env").write_text("AWS_ACCESS_KEY_ID=minio")
    project.configure(init="tables.json", nodes=1)
    assert '"trinamo.testKeys"' in project.run(*RUNNERS["vitest"], "keys.test", status=1)
    project.configure(init="tables.json", nodes=1, testKeys="minio:a:b")
    assert "1 passed" in project.run(*RUNNERS["vitest"], "keys.test")
