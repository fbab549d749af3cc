"""The gateway of a node: the HTTP and TCP ports, and DynamoDB's operations, which it turns into requests to partitions.

It may import `throttling`, `cluster`, `partition`, `formats`, `usage`, `permissions` and the packages below them.
"""
