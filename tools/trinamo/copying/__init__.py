"""Copies tables between two endpoints of DynamoDB's API (docs/server/copy.md).

It uses only the client's `Caller`, whose environment has the time and randomness, so the simulator runs it too.

A batch has at most 1 MB of JSON, which fits nginx's default limit. A larger item is sent alone. The progress is recorded after every
25 items. Requests for settings such as TTL get five attempts.

It may import every package but `sim`, `testing`, `cli`, `simulator` and `bench`.
"""
