"""What a service needs: a timeout for each attempt, a pool size, a hook, and errors that name their table."""

import contextlib

import anyio
import pytest
import trio

import trinamo.testing
from client.stage import Stage, everywhere
from trinamo.client import (
    Add,
    Attr,
    ConditionalCheckFailed,
    Key,
    OutcomeUnknown,
    Policy,
    ResourceNotFound,
    SystemEnvironment,
    TransactionCanceled,
    Unreachable,
    ValidationError,
    connect,
)
from trinamo.client.calls.named_tables import tables_of
from trinamo.client.errors import IdempotentParameterMismatch
from trinamo.client.network.http_client import HttpClient

KEY = {"user": "ann", "at": 1}


def recorder(calls):
    @contextlib.contextmanager
    def hook(call):
        yield
        calls.append(call)

    return hook


@pytest.mark.slow
@everywhere
async def test_a_timeout_is_handled_like_a_lost_response(stage: Stage):
    await stage.orders()
    await stage.fault("delay", operation="UpdateItem", ms=60_000)
    await stage.fault("delay", operation="PutItem", ms=60_000)
    await stage.fault("delay", operation="GetItem", ms=60_000)
    calls, retries = [], Policy(tries_max=2, pause_s=0)
    async with connect(stage.target, timeout_s=0.03, retries=retries, hook=recorder(calls)) as db:
        orders = db.table("orders")
        with pytest.raises(Unreachable, match=r"within 0.03 s$", check=lambda error: error.table == "orders"):
            await orders.get(KEY)
        # On a busy machine, an attempt may time out before it is sent. A write then is retried, or is unreachable.
        for write in (orders.put(KEY), orders.update(KEY, Add("n", 1))):
            with pytest.raises((OutcomeUnknown, Unreachable), match=r"within 0\.03 s"):
                await write
    assert [call.attempts for call in calls[:2]] == [2, 2]


@contextlib.asynccontextmanager
async def virtual(way, **options):
    async with trinamo.testing.cluster(nodes=1) as cluster:
        async with connect(cluster) as db:
            await db.table("orders").create({"user": "S", "at": "N"})
        target = {"http": cluster.url, "tcp": cluster.tcp_url, "in process": cluster}[way]
        async with connect(target, **options) as db:
            yield cluster, db.table("orders")


WAYS = pytest.mark.parametrize("way", ["http", "tcp", "in process"])


@pytest.mark.slow
@WAYS
async def test_only_an_idempotent_write_is_repeated_after_a_timeout(autojump_clock, way):
    calls = []
    async with virtual(way, timeout_s=2, hook=recorder(calls)) as (cluster, orders):
        cluster.faults.delay(operation="PutItem", ms=60_000, count=2)
        await orders.put(KEY)
        cluster.faults.delay(operation="UpdateItem", ms=60_000, count=1)
        with pytest.raises(OutcomeUnknown, match="within 2 s") as unknown:
            await orders.update(KEY, Add("n", 1))
    put, update = calls[-2:]
    assert (put.attempts, put.error, update.attempts, update.error) == (3, None, 1, unknown.value)
    assert 4 <= put.duration_s < 6
    assert unknown.value.table == "orders"


async def test_a_timeout_over_tcp_leaves_other_calls_their_time(autojump_clock):
    async with virtual("tcp", timeout_s=2, retries=Policy(tries_max=1)) as (cluster, orders):
        cluster.faults.delay(operation="GetItem", ms=60_000)
        cluster.faults.delay(operation="UpdateItem", ms=1_500)

        async def get():
            with pytest.raises(Unreachable):
                await orders.get(KEY)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(get)
            await trio.sleep(1)
            assert (await orders.update(KEY, Add("n", 1)))["n"] == 1


class Counting(SystemEnvironment):
    def __init__(self):
        super().__init__()
        self.streams = []
        self.most_open = 0

    async def connect(self, host, port, tls=False):
        self.streams.append(await super().connect(host, port, tls))
        sockets = [each.extra(anyio.abc.SocketAttribute.raw_socket) for each in self.streams]
        self.most_open = max(self.most_open, sum(each.fileno() != -1 for each in sockets))
        return self.streams[-1]


@pytest.mark.slow
@WAYS
async def test_calls_wait_for_the_pool_in_order_and_without_a_timeout(autojump_clock, way):
    environment, ended = Counting(), []
    options = {"pool_size": 2, "timeout_s": 1.5, "retries": Policy(tries_max=1), "environment": environment}
    async with virtual(way, **options) as (cluster, orders):
        cluster.faults.delay(operation="GetItem", ms=1000)

        async def get(number):
            await orders.get(KEY)
            ended.append(number)

        begun = trio.current_time()
        async with trio.open_nursery() as nursery:
            for number in range(8):
                nursery.start_soon(get, number)
                await trio.sleep(0.1)
        assert ended == list(range(8))
        assert 4 <= trio.current_time() - begun < 5
    assert environment.most_open == {"http": 2, "tcp": 1, "in process": 0}[way]


async def test_the_pool_bounds_the_connections_to_all_origins_together(thread_cluster):
    environment = Counting()
    async with trinamo.testing.cluster(nodes=1) as cluster:
        client = HttpClient(environment, connections_max=1)
        for url in (cluster.url, thread_cluster.url, cluster.url):
            assert (await client.request(f"{url}/_trinamo/health", {}, method="GET")).status == 200
        await client.aclose()
    assert environment.most_open == 1


@pytest.mark.parametrize(
    "options", [{"timeout_s": 0}, {"timeout_s": "1"}, {"pool_size": 0}, {"pool_size": 1.5}]
)
async def test_invalid_limits_are_errors(options):
    with pytest.raises(ValueError, match=f"{next(iter(options))} must be"):
        async with connect("http://127.0.0.1:1", **options):
            pass


@pytest.mark.slow
@everywhere
async def test_the_hook_gets_the_capacity_and_the_caller_does_not(stage: Stage):
    await stage.orders()
    await stage.db.table("stock").create({"sku": "S"})
    calls = []
    async with connect(stage.target, hook=recorder(calls)) as db:
        item = {"user": {"S": "ann"}, "at": {"N": "1"}, "text": {"S": "x" * 2500}}
        assert await db.put_item(TableName="orders", Item=item) == {}
        assert "ConsumedCapacity" in await db.scan(TableName="orders", ReturnConsumedCapacity="INDEXES")
        assert "ConsumedCapacity" not in await db.scan(TableName="orders", ReturnConsumedCapacity="NONE")
        await db.table("orders").query(Key("user") == "ann", consistent=True).all()
        await db.execute_statement(Statement="SELECT * FROM orders")
        await db.list_tables()
        actions = [{"Put": {"TableName": "stock", "Item": {"sku": {"S": "tea"}}}}]
        actions += [{"Put": {"TableName": "orders", "Item": item}}]
        await db.transact_write_items(TransactItems=actions, ClientRequestToken="one")
    await stage.db.transact_write_items(TransactItems=actions, ClientRequestToken="one")
    assert [(call.operation, call.table, call.consumed_capacity) for call in calls] == [
        ("PutItem", "orders", 3),
        ("Scan", "orders", 0.5),
        ("Scan", "orders", None),
        ("Query", "orders", 1),
        ("ExecuteStatement", "orders", 0.5),
        ("ListTables", None, None),
        ("TransactWriteItems", None, 8),
    ]
    assert calls[-1].capacity_by_table == {"stock": 2, "orders": 6}


async def test_a_hook_cannot_change_the_result(autojump_clock, caplog):
    class Unruly(contextlib.AbstractContextManager):
        def __init__(self, call):
            self.call = call
            call.measures_capacity = False
            if call.operation == "GetItem":
                raise RuntimeError("before")

        def __exit__(self, *_):
            assert self.call.consumed_capacity is None
            if self.call.error is None:
                raise RuntimeError("after")
            return True

    async with virtual("in process", hook=Unruly) as (_, orders):
        await orders.put(KEY)
        assert await orders.get(KEY) == KEY
        with pytest.raises(ValidationError):
            await orders.put({})
    assert {str(record.exc_info[1]) for record in caplog.records if record.exc_info} == {"before", "after"}


async def test_a_hook_sees_a_cancellation(autojump_clock):
    calls = []
    async with virtual("in process", hook=recorder(calls)) as (cluster, orders):
        cluster.faults.delay(ms=5000)
        with trio.move_on_after(1):
            await orders.get(KEY)
    assert (type(calls[0].error), calls[0].duration_s) == (trio.Cancelled, pytest.approx(1))


async def test_a_hook_without_a_block_is_an_error(autojump_clock):
    async with virtual("in process", hook=lambda call: None) as (_, orders):
        with pytest.raises(TypeError, match="must return a context manager"):
            await orders.get(KEY)


async def test_errors_name_their_tables(autojump_clock):
    async with virtual("in process") as (_, orders):
        db = orders.client
        with pytest.raises(ResourceNotFound) as missing:
            await db.table("carts").get(KEY)
        error = missing.value
        assert (error.code, error.message) == ("ResourceNotFoundException", "Requested resource not found")
        assert str(error) == "ResourceNotFoundException: Requested resource not found"  # programs compare it
        assert error.table == "carts"
        assert missing.match("not found$")  # this also searches notes
        with pytest.raises(ResourceNotFound) as missing:
            await db.table("carts").describe()
        assert (hasattr(missing.value, "__notes__"), missing.value.table) == (False, "carts")  # in its text

        await db.table("stock").create({"sku": "S"})
        with pytest.raises(TransactionCanceled, match="Put in stock") as canceled:  # noqa: PT012 - the end of the block raises
            async with db.transaction() as transaction:
                transaction.put(orders, KEY)
                transaction.put("stock", {"sku": "tea"}, condition=Attr("sku").exists())
        assert canceled.value.tables == ("orders", "stock")
        _, reason = canceled.value.reasons
        assert (canceled.value.table, type(reason), reason.table) == (None, ConditionalCheckFailed, "stock")


ARN = "arn:aws:dynamodb:us-east-1:123456789012:table/orders"


@pytest.mark.parametrize(
    ("parameters", "tables"),
    [
        ({"TableName": ARN}, ["orders"]),
        ({"ShardIterator": f"{ARN}/stream/2026|1|AAAA"}, ["orders"]),
        ({"RequestItems": {"a": [], ARN: []}}, ["a", "orders"]),
        ({"Statement": '/* FROM x */ SELECT "from" FROM "a.b"."index" WHERE c = \'FROM d\''}, ["a.b"]),
        (
            {"Statements": [{"Statement": "insert into a value {}"}, {"Statement": "UPDATE b SET c=1"}]},
            ["a", "b"],
        ),
        ({"TableName": 7, "TransactItems": [None, {"Put": 1}], "Statement": None}, []),
    ],
)
def test_the_tables_of_a_request_are_found(parameters, tables):
    assert tables_of(parameters) == tables


async def test_a_hook_does_not_turn_a_replay_into_a_mismatch(autojump_clock):
    def request(at):
        put = {"TableName": "orders", "Item": {"user": {"S": "ann"}, "at": {"N": at}}}
        return {"TransactItems": [{"Put": put}], "ClientRequestToken": "order-1"}

    async with virtual("in process") as (cluster, orders), connect(cluster, hook=recorder([])) as hooked:
        await orders.client.call("TransactWriteItems", request("1"))
        await orders.delete(KEY)
        assert await hooked.call("TransactWriteItems", request("1")) == {}
        assert await orders.get(KEY) is None
        with pytest.raises(IdempotentParameterMismatch):
            await hooked.call("TransactWriteItems", request("2"))
