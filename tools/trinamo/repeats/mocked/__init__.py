"""Examines calls whose SDK the tests have mocked (docs/reference/chaos.md#mocks). The adapters of all languages share it.

`exchanges` translates what a mock has got and returned, `validation` checks the requests, `replay` stands in for the mock in
repeats, and `suite` turns the verdicts of the usual rules into advice. `offers` serves adapters in other processes.

Of its sibling packages it may import none.
"""
