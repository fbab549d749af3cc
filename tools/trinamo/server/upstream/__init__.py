"""Runs the service on another engine (`--upstream`), without harm to the tables that are there.

    faults → Prefix → Ownership → Forwarder, with Arns → the engine

Following DynamoDB's API reference, it assumes that each table has a unique `TableId`, that DescribeTable may not find a new table for a few
seconds, that a table cannot be deleted while it is being created, and that idempotency tokens last for minutes or hours.

Of its sibling packages it may import `control`, `layers` and `service`.
"""
