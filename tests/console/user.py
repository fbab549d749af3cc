"""A user of the console with the same two tables in two Regions, and a network whose responses a test can hold back."""

import boto3

from dynamodb.support.clients import every_item

HOME, ABROAD = REGIONS = "us-east-1", "eu-west-1"
TABLES = "orders", "orders_copy"
IDS = [f"k{number:02}" for number in range(28)]  # more than one batch

# Counts the requests that a gesture has caused. The responses to the operation `network.slow` wait in `network.held`.
_NETWORK = """
const real = fetch;
window.network = { flying: 0, slow: null, held: [] };
window.fetch = async (url, request) => {
  const step = request.method === "GET" && !url.includes("past") || url.includes("background") ? 0 : 1;
  network.flying += step;
  try {
    const response = await real(url, request);
    const text = await response.text();
    if (request.headers["x-amz-target"]?.endsWith(`.${network.slow}`)) await new Promise((go) => network.held.push(go));
    return { ok: response.ok, status: response.status, text: async () => text };
  } finally {
    setTimeout(() => (network.flying -= step)); // the page first sends any next request
  }
};
"""
_RELEASE = "network.slow = null; for (const go of network.held.splice(0)) go();"
_CANCEL = "[...document.querySelectorAll('dialog[open] button')].findLast((it) => it.textContent === 'Cancel').click();"
_ARROWS = {ABROAD: "\ue013", HOME: "\ue015"}  # up and down, since the list is sorted
_CELL = "[...document.querySelectorAll('.row .cell')].find((cell) => cell.innerText === arguments[0])"


def item(region, table, id_):
    customer = {"M": {"id": {"S": IDS[-1]}}}
    return {"id": {"S": id_}, "origin": {"S": f"{table} in {region}"}, "n": {"N": "0"}, "customer": customer}


class User:
    """`expected` has the items that each table should have, by Region, table and id."""

    def __init__(self, browser, server):
        self.browser, self.server = browser, server
        self.expected = {}
        self.clients = {region: self.client(region) for region in REGIONS}
        server.change("reset")
        for region in REGIONS:
            for table in TABLES:
                self.create(self.clients[region], table)
        self.restock()

    def client(self, region, key="any"):
        keys = {"aws_access_key_id": key, "aws_secret_access_key": "any"}
        return boto3.client("dynamodb", endpoint_url=self.server.url, region_name=region, **keys)

    @staticmethod
    def create(client, table, key_type="S", **more):
        types = [{"AttributeName": "id", "AttributeType": key_type}]
        more.setdefault("AttributeDefinitions", types)
        key = [{"AttributeName": "id", "KeyType": "HASH"}]
        client.create_table(TableName=table, KeySchema=key, BillingMode="PAY_PER_REQUEST", **more)

    def restock(self):
        """Give each table its first items again."""
        for region, client in self.clients.items():
            for table in TABLES:
                stored = self.expected.setdefault(region, {}).setdefault(table, {})
                wanted = {id_: item(region, table, id_) for id_ in IDS}
                changed = [each for id_, each in wanted.items() if stored.get(id_) != each]
                if changed:
                    puts = [{"Put": {"TableName": table, "Item": each}} for each in changed]
                    client.transact_write_items(TransactItems=puts)
                stored |= wanted

    def stored(self, region, table):
        items = every_item(self.clients[region].scan, TableName=table, ConsistentRead=True)
        return {each["id"]["S"]: each for each in items}

    def check(self):
        """Wait for the page's requests, and compare all tables."""
        self.settle()
        for region, client in self.clients.items():
            found = {table: self.stored(region, table) for table in client.list_tables()["TableNames"]}
            assert found == self.expected[region], region

    def visit(self, table="orders", part="items", region=HOME, query=""):
        self.browser.open(f"{self.server.url}/#/tables/{table}/{part}?region={region}{query}")
        self.browser.wait_for({"items": "New item", "details": "Delete table", "history": "History"}[part])
        self.browser.wait_for("of 3 nodes")
        if part == "items" and not query:
            self.browser.wait_for(" ms")
        self.browser.script(_NETWORK)

    def settle(self):
        self.browser.wait_until("return network.flying === 0")

    def hold(self, operation):
        self.browser.script("network.slow = arguments[0]", operation)

    def wait_until_held(self):
        self.browser.wait_until("return network.held.length")

    def release(self):
        self.browser.script(_RELEASE)
        self.settle()

    def cancel_and_release(self):
        """Let the held responses arrive after the dialog has closed, and before the browser sends its event `close`."""
        self.browser.script(_CANCEL + _RELEASE)
        self.settle()

    def switch(self, region):
        """Choose a Region in the header."""
        self.browser.choose("Region", _ARROWS[region])
        self.browser.wait_until(
            "return document.querySelector('#top select').value.endsWith(arguments[0])", region
        )

    def type_statement(self, statement):
        self.browser.click("PartiQL")
        self.browser.write("PartiQL statement", statement)

    def run(self, statement):
        self.type_statement(statement)
        self.browser.click("Run")
        self.settle()

    def click_row(self, text):
        self.browser.wait_until(f"return {_CELL}", text)
        self.browser.script(f"{_CELL}.click()", text)

    def first_id(self):
        return self.browser.wait_until("return document.querySelector('.row .cell:nth-child(2)')?.innerText")

    def offers(self, name):
        script = "return [...document.querySelectorAll('button, input')].some((it) => [it.ariaLabel, it.textContent].includes(arguments[0]))"
        return self.browser.script(script, name)

    def dialog_text(self):
        return self.browser.wait_until(
            "return [...document.querySelectorAll('dialog[open]')].at(-1)?.innerText"
        )
