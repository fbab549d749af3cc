"""What happens to a server, or to the way to it, while a page stays open."""

import urllib.parse
from contextlib import ExitStack

from console.live import client, create, hide
from dynamodb.support.server import serving

# Lets every nth poll fail before it is sent.
_FAIL = """
const real = fetch;
window.outage = { sent: 0, end: () => (window.fetch = real) };
window.fetch = (url, request) => {
  const isPoll = request.method === "GET" || url.includes("background");
  return isPoll && (outage.sent += 1) % arguments[0] === 0 ? Promise.reject(new TypeError("no network")) : real(url, request);
};
"""


class Scene:
    """A server with the table "ledger", which keeps its data and its port in a restart.

    Only a page that `is_feed` shows each write. The others show writes when their source changes.
    """

    def __init__(self, browser, rng, folder):
        self.browser, self.rng, self.is_feed = browser, rng, False
        self._flags = "--nodes", "1", "--data", str(folder)
        self._stack = ExitStack()
        self.server = self._stack.enter_context(serving(*self._flags))
        self.db = client(self.server)
        self._fill()

    def close(self):
        self._stack.close()

    def _fill(self):
        create(self.db)
        self.write()

    def write(self):
        """Change some items at one moment."""
        note = {"S": f"note {self.rng.randrange(10**6)}"}
        items = [{"id": {"S": id_}, "note": note} for id_ in self.rng.sample("abcdefgh", 3)]
        self.db.transact_write_items(
            TransactItems=[{"Put": {"TableName": "ledger", "Item": each}} for each in items]
        )

    def fail_polls(self):
        self.browser.script(_FAIL, self.rng.choice([2, 3, 7]))
        if self.is_feed:
            self.write()
        self.browser.wait_until("return outage.sent >= 7")
        self.browser.script("outage.end()")

    def pause(self):
        hide(self.browser, True)
        if self.is_feed:
            self.write()
        self.server.change("split", table="ledger")
        hide(self.browser, False)

    def restart(self):
        self.write()
        self._stack.close()
        port = str(urllib.parse.urlsplit(self.server.url).port)
        self.server = self._stack.enter_context(serving(*self._flags, subcommand=("dev", "--port", port)))
        self.db = client(self.server)

    def reset(self):
        self.server.change("reset")
        self._fill()

    def restore(self):
        snapshot = self.server.change("snapshot")["id"]
        self.write()
        self.server.change("restore", id=snapshot)

    def advance_the_clock(self):
        self.write()
        self.server.change("clock", advance=self.rng.choice(["1h", "2d"]))

    def set_the_clock_back(self):
        self.server.change("clock", advance="1h")
        self.write()
        self.server.remove("clock")

    def create_the_table_again(self):
        self.db.delete_table(TableName="ledger")
        self._fill()


DISTURBANCES = [
    Scene.fail_polls,
    Scene.pause,
    Scene.restart,
    Scene.reset,
    Scene.restore,
    Scene.advance_the_clock,
    Scene.set_the_clock_back,
    Scene.create_the_table_again,
]
