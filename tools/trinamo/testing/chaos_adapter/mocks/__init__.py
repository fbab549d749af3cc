"""Records and repeats calls whose SDK the test has mocked, so that chaos can examine a test without a table.

    def test_orders():
        table = Mock()
        table.query.return_value = {"Items": [ORDER]}
        assert list_orders(table) == [ORDER]

1. `mock_patches` sees every call of a mock, and recognizes `table.query(KeyConditionExpression=...)` as a Query. It gives the
   request to the present *watcher*, which is the recorder of step 2 or the repeater of step 3.
2. In the ordinary run, `mock_visits` records the call of `list_orders` as a *visit*. The Query with the mock's response is an
   *exchange*. After the test, each request is validated as DynamoDB would validate it.
3. In the hidden run, `mock_repeats` repeats `list_orders`. The mock does not get these requests. A `MockedExamination` responds with
   variations of the recorded exchanges, such as a short page with a cursor. Code that ignores the cursor gets a finding.

`mock_values` converts between a mock's values and the engine's JSON. The findings are only advice, because a mock shows neither
the keys nor the size of the real table. The `MockedSuite` keeps them apart from those of real tables.

An invalid request gets no further checks. Validation ignores what the test has made up, such as missing table names. It
skips requests for which the mock raises an error.

If chaos also examines a request on a real table, it drops the mock's findings about pages and batches. Each pytest-xdist
worker decides that separately.

Of its sibling packages it may import `calls`, `isolation`, `repeating` and `timing`.
"""
