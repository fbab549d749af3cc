"""The one cluster that the fixtures and `mock_dynamodb` of a process share, and the data with which its tests begin.

Of its sibling packages it may import `clusters` and `routing`.
"""
