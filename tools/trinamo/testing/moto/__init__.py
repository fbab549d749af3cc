"""`pytest --trinamo`: runs a suite that was written for moto on the cluster, without an edit (docs/testing/moto.md).

    @mock_aws
    def test_orders():
        table = boto3.resource("dynamodb", "us-east-1").create_table(**ORDERS)
        table.put_item(Item={"id": "a"})
        assert table.scan()["Count"] == 1

The option is also called the *switch*. moto's mock still starts, and serves S3 and the other services. But:

1. `hooks` has all DynamoDB requests routed to the cluster.
2. moto accepts some tables that AWS rejects, such as one that defines an attribute which no key uses. If `ORDERS` is such a table,
   `corrections` changes the request, and pytest's summary gets a warning with the fix. `correctable` allows that only for *test
   code*, which is the tests and their fixtures. The application's own request must fail as it would on AWS.
3. Tests for moto often rely on the order of a Scan, so `engine` sorts its items by key, as moto does.
4. When the mock ends, moto *resets*: it drops its data. `hooks` reports that to the shared cluster, which drops the table too.

moto also accepts an index whose key has a type such as BOOL. The corrected table has a *placeholder* for that key: a string
attribute that no item has. `untyped_indexes` then answers the reads of that index.

Of its sibling packages it may import `callers`, `patches`, `routing` and `shared`.
"""
