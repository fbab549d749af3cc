"""The lines that the npm package adds to a test's failure or end appear only where they are true."""

import json
import re

import pytest

from dynamodb.support.server import serving
from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]


def table(name, **more):
    return {
        "TableName": name,
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
        **more,
    }


TABLES = {
    "tables": [
        table("users", StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}),
        table("passes", TimeToLiveSpecification={"Enabled": True, "AttributeName": "until"}),
    ],
    "items": {"users": [{"id": {"S": "seeded"}}]},
}
PRELUDE = f"""
const {{ DynamoDB }} = require("@aws-sdk/client-dynamodb");
const {{ faults, triggers }} = require("trinamo");
const client = new DynamoDB({{}});
const db = require("@aws-sdk/lib-dynamodb").DynamoDBDocument.from(client);
const key = (id, TableName = "users") => ({{ TableName, Key: {{ id }} }});
const put = (id, TableName = "users", more = {{}}) => db.put({{ TableName, Item: {{ id, ...more }} }});
const get = async (...given) => (await db.get(key(...given))).Item;
const touch = (id) => db.update({{ ...key(id), ConditionExpression: "attribute_exists(id)" }});
const list = async () => (await db.scan({{ TableName: "users" }})).Items;
const create = (TableName) => client.createTable({{ ...{json.dumps(table(""))}, TableName }});
const register = async (id) => (await get(id)) ?? put(id);
const typo = () => expect(1).toBe(2);
const fails = (name, body) => test(name, async () => {{ await body(); typo(); }});
const expired = async (id) => {{ while (await get(id, "passes")); }};
const DAY = 86400, THEN = Math.floor(Date.now() / 1000) - 400 * DAY;
const fake = () => RUNNER.useFakeTimers({{ now: THEN * 1000, ...ONLY_DATE }});
afterEach(() => {{ RUNNER.useRealTimers(); }});
"""
RUNNERS = {
    "vitest": (
        ("vitest", "run", "--no-isolate", "--no-file-parallelism"),
        'const RUNNER = vi, ONLY_DATE = { toFake: ["Date"] };',
    ),
    "jest": (("jest", "--runInBand"), "const RUNNER = jest, ONLY_DATE = { advanceTimers: true };"),
}

# The hint about isolation appears once in a file, so each of these is a file.
DEPENDENT = {
    "reads": 'test("a", () => register("ann")); fails("b", () => get("ann"));',
    "updates": 'test("a", () => put("ann")); test("b", () => touch("ann"));',
    "table": 'test("a", () => create("own")); test("b", () => put("ann", "own"));',
}
INDEPENDENT = """
describe("check for absence", () => {
  test("a", () => register("ann"));
  fails("b", () => register("ann"));
});
describe("seeded item", () => {
  test("a", () => touch("seeded"));
  fails("b", () => get("seeded"));
  fails("c", list);
});
describe("cleanup before", () => {
  beforeEach(async () => { await get("bob"); await db.delete(key("cy")); });
  test("a", async () => { await put("bob"); await put("cy"); });
  fails("b", () => {});
});
describe("deleted item", () => {
  test("a", async () => { await put("di"); await db.delete(key("di")); });
  fails("b", () => get("di"));
});
describe("rejected write", () => {
  test("a", () => touch("ed").catch(() => {}));
  fails("b", () => get("ed"));
});
describe("own data in each test", () => {
  test("a", () => put("flo"));
  test("b", () => put("flo"));
  fails("c", () => get("flo"));
});
describe("table on demand", () => {
  beforeEach(() => client.describeTable({ TableName: "lazy" }).catch(() => create("lazy")));
  test("a", () => {});
  fails("b", () => {});
});
"""
EXPIRY = """
const soon = { until: THEN + DAY };
fails("put", async () => { fake(); await put("a", "passes", soon); await expired("a"); });
fails("update", async () => {
  fake();
  const names = { ExpressionAttributeNames: { "#u": "until" }, ExpressionAttributeValues: { ":u": soon.until } };
  await db.transactWrite({ TransactItems: [{ Update: { ...key("b", "passes"), UpdateExpression: "SET #u = :u", ...names } }] });
  await expired("b");
});
fails("expired on purpose", async () => { fake(); await put("c", "passes", { until: THEN - 1 }); await expired("c"); });
fails("deleted by the test", async () => { fake(); await put("d", "passes", soon); await db.delete(key("d", "passes")); });
fails("renewed", async () => { fake(); await put("e", "passes", soon); await put("e", "passes"); });
fails("another attribute", async () => { fake(); await put("f", "passes", { seen: soon.until }); });
fails("no ttl", async () => { fake(); await put("g", "users", soon); });
fails("mocked now", async () => {
  const now = RUNNER.spyOn(Date, "now").mockReturnValue(THEN * 1000);
  await put("h", "passes", soon);
  await expired("h");
  now.mockRestore();
});
"""
NAMES = """
const ignore = () => {};
describe("shared", () => {
  beforeAll(async () => { await triggers.add("never", ignore); });
  test("a", ignore);
});
test("trigger", () => triggers.add("Users", ignore));
test("stream", async () => { await triggers.add("plain", ignore); await create("plain"); });
test("fault", () => faults.throttle({ table: "Passes" }));
test("index", () => faults.throttle({ table: "passes", index: "by-name" }));
fails("right", async () => { await triggers.add("users", ignore); await faults.throttle({ table: "passes" }); });
fails("records in flight", async () => { await triggers.add("users", () => put("x", "passes")); await put("y"); });
fails("child process", () => require("node:child_process").execFileSync("node", ["--version"], { env: process.env }));
for (const ending of ["kept", "used up", "removed"]) {
  test(`fired and ${ending}`, async () => {
    const fault = await faults.failBefore({ table: "absent", count: ending === "used up" ? 1 : 9 });
    await new DynamoDB({ maxAttempts: 1 }).scan({ TableName: "absent" }).catch(ignore);
    if (ending === "removed") await fault.remove();
  });
}
test("later and deleted", async () => {
  await faults.delay({ table: "brief", ms: 1 });
  await create("brief");
  await client.deleteTable({ TableName: "brief" });
});
"""
WRONG_NAMES = {
    "wrong": """
fails("expected", () => get("a", "absent").catch(() => {}));
test("case", () => { process.env.OF_USERS = "users"; return get("a", "Users"); });
afterAll(() => { delete process.env.OF_USERS; });
""",
    "unnamed": 'test("unset", () => db.scan({ TableName: process.env.UNSET }));',
}


@pytest.fixture(scope="module", params=RUNNERS)
def lines(request, workspace):
    command, prelude = RUNNERS[request.param]
    project = Project(workspace, PROJECT)
    (project.folder / "hints.json").write_text(json.dumps(TABLES))
    files = DEPENDENT | {"independent": INDEPENDENT, "expiry": EXPIRY, "names": NAMES} | WRONG_NAMES
    for name, text in files.items():
        (project.folder / f"hinted-{name}.test.js").write_text(prelude + PRELUDE + text)
    with serving("--init", str(project.folder / "hints.json")) as server:
        output = project.run(*command, "hinted-", status=1, TRINAMO_URL=server.url)
    assert re.search(r"Tests:? +27 failed\W+18 passed", output), output
    return re.findall(r"trinamo: (.*)", output)


@pytest.mark.soak_cases("jest")
def test_only_tests_that_build_on_each_other_are_told_to_share_data(lines):
    hinted = [re.search(r"hinted-(\w+)", line)[1] for line in lines if "isolation" in line]
    assert sorted(hinted) == sorted(DEPENDENT), lines


def test_ttl_is_named_only_if_it_deleted_an_item_before_the_faked_date_reached_it(lines):
    pattern = r'> ([\w ]+)" failed, and TTL deleted the item {"id":{"S":"(\w)"}} of passes'
    assert re.findall(pattern, "\n".join(lines)) == [("put", "a"), ("update", "b"), ("mocked now", "h")]


def test_a_trigger_or_fault_that_lacks_its_table_stream_or_index_is_named(lines):
    found = [re.sub(r'"hinted.* > ', '"', line) for line in lines if "had no effect" in line]
    missing = "never existed. The sandbox has passes, users."
    assert {re.sub(r"(the trigger) \S+", r"\1", line) for line in found} == {
        f'the trigger of "trigger" had no effect, because the table Users {missing}',
        'the trigger of "stream" had no effect, because the table plain has no stream enabled.',
        f'the fault throttle of "fault" had no effect, because the table Passes {missing}',
        f"the trigger had no effect, because the table never {missing}",
        'the fault throttle of "index" had no effect, because the table passes has no index by-name.',
    }


def test_a_test_that_a_wrong_table_name_has_failed_gets_the_tables(lines):
    found = sorted(re.sub(r'"hinted.* > ', '"', line) for line in lines if "failed, because" in line)
    tables = "The sandbox has passes, users."
    assert found == [
        f'"case" failed, because the table Users does not exist. {tables} These variables name them: OF_USERS=users.',
        f'"unset" failed, because a request has no TableName. {tables}',
    ]


def test_a_missing_parameter_names_the_field_of_package_json(project):
    properties = table({"Ref": "Stage"})
    resources = {"Users": {"Type": "AWS::DynamoDB::Table", "Properties": properties}}
    stack = {"Parameters": {"Stage": {"Type": "String"}}, "Resources": resources}
    (project.folder / "stack.json").write_text(json.dumps(stack))
    (project.folder / "empty.test.js").write_text('test("a", () => {});')
    project.configure(init="stack.json")
    assert 'add "parameters": {"Stage": "…"} to "trinamo"' in project.run("jest", "empty", status=1)


def test_no_other_line_is_printed(lines):
    known = "isolation|TTL deleted|had no effect|failed, because"
    assert [line for line in lines if not re.search(known, line)] == []


def test_the_servers_note_about_a_flag_that_the_runner_lacks_is_left_out(project):
    function = {
        "Type": "AWS::Lambda::EventSourceMapping",
        "Properties": {
            "EventSourceArn": {"Fn::GetAtt": ["Users", "StreamArn"]},
            "FunctionName": "count",
            "StartingPosition": "LATEST",
        },
    }
    properties = table("users", StreamSpecification={"StreamViewType": "NEW_IMAGE"})
    resources = {"Users": {"Type": "AWS::DynamoDB::Table", "Properties": properties}, "Count": function}
    (project.folder / "stack.json").write_text(json.dumps({"Resources": resources}))
    (project.folder / "empty.test.js").write_text('test("a", () => {});')
    project.configure(init="stack.json")
    assert "--function" in project.run("trinamo", "run", "--", "node", "--version")
    assert "--function" not in project.run("vitest", "run", "empty")


def run_passing(project, server, text):
    command, prelude = RUNNERS["vitest"]
    (project.folder / "unnoticed.test.js").write_text(prelude + PRELUDE + text)
    project.run(*command, "unnoticed", TRINAMO_URL=server.url)


def test_the_log_of_requests_adds_no_frame_to_an_error_of_the_sdk(project, server):
    """A stack has ten frames, and the SDK's own leave two for the project."""
    text = """
    test("a", async () => {
      const error = await get("a", "absent").catch((thrown) => thrown);
      expect(error.stack).toContain("unnoticed.test.js");
      expect(error.stack).not.toContain("node_modules/trinamo/");
    });
    """
    run_passing(project, server, text)


def test_the_log_of_requests_does_not_advance_a_handwritten_clock(project, server):
    text = """
    test("a", async () => {
      const { now } = Date, callers = [];
      Date.now = () => callers.push(new Error().stack.split("\\n")[2]);
      await get("a", "notes").finally(() => { Date.now = now; });
      expect(callers.filter((each) => each.includes("node_modules/trinamo/"))).toEqual([]);
    });
    """
    run_passing(project, server, text)
