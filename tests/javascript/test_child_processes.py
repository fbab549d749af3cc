"""A child process without an endpoint is reported. These children only print a variable, and connect to nothing."""

import re

import pytest

from javascript.test_adapters import RUNNERS
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

HEAD = """
import { exec, execFile, execFileSync, execSync, spawnSync } from "node:child_process";
import { promisify } from "node:util";
const node = process.execPath;
const code = ["-p", "process.env.AWS_ENDPOINT_URL_DYNAMODB"];
const start = (options) => new Promise((done) => execFile(node, code, options, (_, text) => done(text)));
const aws = "https://dynamodb.eu-west-1.amazonaws.com";
"""
BODIES = {
    "replaced": 'for (const _ of "ab") expect(await start({ env: { STAGE: "a" } })).toBe("undefined\\n");',
    "aws": "execFileSync(node, code, { env: { ...process.env, AWS_ENDPOINT_URL_DYNAMODB: aws } });",
    "shell": 'await promisify(exec)("cd . && node -v", { env: { PATH: process.env.PATH } });',
    "profile": 'execSync("true", { env: { AWS_PROFILE: "work" } });',
    "default": 'expect(execSync(`A=1 node ${code.join(" ")}`).includes("http")).toBe(!!process.env.VITEST);',
    "quiet": """
        await start({ env: process.env });
        spawnSync(node, code, { env: { AWS_ENDPOINT_URL: "http://127.0.0.1:7" } });
        execSync("echo node", { env: {} });
        execSync("true");
        expect(await promisify(execFile)("/bin/echo", ["a"])).toEqual({ stdout: "a\\n", stderr: "" });
        execSync("AWS_ENDPOINT_URL=http://127.0.0.1:7 node -v");
    """,
}


@pytest.mark.soak_cases("vitest")
@pytest.mark.parametrize("runner", RUNNERS)
def test_each_file_with_an_unguarded_child_gets_one_line(project, recorder, runner):
    for name, body in BODIES.items():
        (project.folder / f"test/child-{name}.test.ts").write_text(
            f'{HEAD}test("a", async () => {{{body}}});'
        )
    output = project.run(*RUNNERS[runner], "child-", TRINAMO_URL=recorder.url, AWS_PROFILE="shell")
    named = re.findall(r"trinamo: test/child-(\w+)\.test\.ts.* can reach DynamoDB on AWS", output)
    only_jest = ["default"] if runner == "jest" else []
    assert sorted(named) == ["aws", *only_jest, "profile", "replaced", "shell"], output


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


def test_the_mocks_and_spies_of_a_test_do_not_see_the_report(project, recorder):
    (project.folder / "test/spied.test.ts").write_text(MOCKED)
    assert "can reach DynamoDB on AWS" in project.run(*RUNNERS["jest"], "spied", TRINAMO_URL=recorder.url)
