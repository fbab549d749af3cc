"""The console in a sandbox, in a real browser."""

import json

import pytest

from console.calls import PROGRAM
from dynamodb.support.server import serving
from server.test_sandboxes import TABLE
from trinamo.client.control import ControlClient
from trinamo.model.requests.signing import Credentials

pytestmark = pytest.mark.slow

NAME = "<b>adds to a counter</b>"
CALL = PROGRAM + "return call(...arguments)"


@pytest.mark.soak_cases("False")
@pytest.mark.parametrize("auth", [False, True])
def test_the_console_shows_the_items_and_findings_of_a_sandbox(browser, tmp_path, auth):
    (tmp_path / "notes.json").write_text(json.dumps(TABLE))
    (tmp_path / "keys").write_text("[a]\naws_access_key_id = admin\naws_secret_access_key = secret\n")
    flags = ("--auth", str(tmp_path / "keys")) if auth else ()
    with serving("--init", str(tmp_path / "notes.json"), *flags) as server:

        def control(method, path, **body):
            signer = Credentials("admin", "secret")
            return ControlClient(server.url, 60).request(method, path, body, None, signer, "us-east-1")

        box = control("POST", "sandboxes", name=NAME)
        browser.open(f"{server.url}/#/advice")
        if auth:
            browser.write("Access key ID", "admin")
            browser.write("Secret access key", "secret")
            browser.click("Use")
        browser.wait_until(
            "return document.querySelector('#top select')?.textContent.includes(arguments[0])", NAME
        )
        browser.choose("Region", f"sandbox {NAME} us-east-1 (1)")
        add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
        browser.script(CALL, "UpdateItem", {"TableName": "notes", "Key": {"pk": {"S": "boxed"}}, **add})
        browser.wait_for("lost_answer")
        large = {"pk": {"S": "large"}, "log": {"S": "x" * 140_000}}
        browser.script(CALL, "PutItem", {"TableName": "notes", "Item": large})
        browser.wait_for("of this sandbox; skipped 1 request larger than 128 KB")
        browser.click("Tables")
        browser.wait_for("boxed")
        trigger = control("POST", f"sandboxes/{box['id']}/triggers", Table="notes")
        browser.click("Streams")
        browser.wait_for(trigger["name"])
        assert control("DELETE", f"sandboxes/{box['id']}")["findings"]
        browser.wait_for("The sandbox has ended")
        assert browser.script(CALL, "Scan", {"TableName": "notes"})["Count"] == 0
        browser.errors()  # requests were rejected before the sign-in, and after the end
