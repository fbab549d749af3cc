"""Copies tables between two endpoints of DynamoDB's API (docs/server/copy.md).

It uses only the client's `Caller`, whose environment has the time and randomness, so the simulator runs it too.

It may import every package but `sim`, `testing`, `cli` and `bench`.
"""
