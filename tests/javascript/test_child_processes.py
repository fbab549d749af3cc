"""A child process finds none of the developer's credentials. These children only print variables, and connect to nothing."""

import pytest

from javascript.test_adapters import RUNNERS
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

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
