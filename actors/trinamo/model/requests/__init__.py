"""The API's requests: operations, shapes, limits, errors, consumed capacity and signing.

Of its sibling packages it may import `indexes` and `values`.
"""
