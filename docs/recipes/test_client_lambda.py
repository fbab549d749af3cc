"""A Lambda function that keeps its connection between invocations. The complete example of docs/client/services.md."""

import asyncio

import trinamo.testing
from trinamo.client import Add, SystemEnvironment, open_client


class Sandbox(SystemEnvironment):
    """For the test: counts connections, and lets time pass between invocations."""

    connections = 0
    frozen_s = 0

    async def connect(self, *address):
        self.connections += 1
        return await super().connect(*address)

    def monotonic(self):
        return super().monotonic() + self.frozen_s


def test_invocations_share_one_connection():
    sandbox = Sandbox()
    with trinamo.testing.cluster_in_thread(nodes=1) as cluster:
        # The function's module. On AWS, it calls open_client("aws://").
        runner = asyncio.Runner()
        db = runner.run(open_client(cluster.url, environment=sandbox))

        async def count(event):
            item = await db.table("visits").update({"page": event["page"]}, Add("n", 1), returning="new")
            return item["n"]

        def handler(event, context):
            return runner.run(count(event))

        try:
            runner.run(db.table("visits").create({"page": "S"}))
            assert [handler({"page": "/"}, None) for _ in range(3)] == [1, 2, 3]
            assert sandbox.connections == 1

            sandbox.frozen_s = 600  # AWS has closed the connection by now
            assert handler({"page": "/"}, None) == 4
            assert sandbox.connections == 2
        finally:
            runner.run(db.aclose())
            runner.close()
