"""Global setup code does not reach DynamoDB at AWS. No name can be resolved here, even if the guard fails."""

import json

import pytest

from javascript.test_adapters import RUNNERS
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

SETUP = """
require("./offline.cjs");
if (process.env.GUARD) require("trinamo/guard");
const { DynamoDB } = require("@aws-sdk/client-dynamodb");
module.exports = async () => {
  const keys = { accessKeyId: "none", secretAccessKey: "none" };
  const endpoints = [undefined, "https://dynamodb.eu-west-1.amazonaws.com", process.env.TRINAMO_URL];
  for (const endpoint of process.env.GUARD ? endpoints : []) {
    const db = new DynamoDB({ endpoint, region: "us-east-1", credentials: keys, maxAttempts: 1 });
    console.log("setup:", await db.listTables({}).then(() => "answered", (error) => error.message));
  }
};
"""
REFUSED = "setup: trinamo: code outside the test files may not use DynamoDB"
WARNING = 'names global setup code, whose DynamoDB requests can reach AWS. Make `import "trinamo/guard"`'


def configure(project, runner, old, new):
    (project.folder / "test/plain.test.js").write_text('test("a", () => {});')
    (project.folder / "setup.cjs").write_text(SETUP)
    (path,) = project.folder.glob(f"{runner}.config.*")
    path.write_text(path.read_text().replace(old, new))


@pytest.mark.soak_cases("vitest")
@pytest.mark.parametrize("runner", RUNNERS)
def test_global_setup_gets_a_warning_until_it_imports_the_guard(project, recorder, runner):
    configure(project, runner, "setupFiles:", 'globalSetup: "./setup.cjs", setupFiles:')
    assert project.run(*RUNNERS[runner], "plain", TRINAMO_URL=recorder.url).count(WARNING) == 1
    output = project.run(*RUNNERS[runner], "plain", TRINAMO_URL=recorder.url, GUARD="1")
    assert (output.count(REFUSED), output.count("setup: answered"), output.count(WARNING)) == (2, 1, 0), (
        output
    )


def test_a_setup_file_of_jest_that_loads_the_sdk_gets_a_warning(project, recorder):
    configure(project, "jest", json.dumps(["./offline.cjs"]), json.dumps(["./setup.cjs"]))
    warning = "a setup file loads the DynamoDB SDK before trinamo/jest"
    assert warning in project.run("jest", "plain", TRINAMO_URL=recorder.url)
    assert warning not in project.run("jest", "plain", TRINAMO_URL=recorder.url, GUARD="1")
