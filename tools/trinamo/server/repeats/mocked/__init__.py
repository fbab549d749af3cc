"""Examines calls whose SDK the tests have mocked (docs/reference/chaos.md#mocks). The adapters of all languages share it.

    def test_orders():
        table = Mock()
        table.query.return_value = {"Items": [ORDER]}
        assert list_orders(table) == [ORDER]

No request reaches the server, so the adapter records the Query with the mock's response. That pair is an *exchange*, in
plain JSON. A value that is not JSON, such as another mock, becomes a *placeholder* string. Chaos then does two things:

1. It validates the request as DynamoDB would, apart from the values that the test has supplied.
2. It repeats `list_orders` with varied responses, such as an empty page with a cursor. A *replay* stands in for the mock.

A mock need not behave like a real table, so all findings are advice.

    exchanges    translates what a mock has got and returned
    provenance   separates the code's part of a request from the test's
    validation   checks the requests
    replay       stands in for the mock in repeats
    suite        chooses the calls to repeat, and turns the verdicts of the rules into advice
    sites        the mocked requests that an adapter in another process has reported
    offers       examines the calls that such an adapter offers

Of its sibling packages it may import none.
"""
