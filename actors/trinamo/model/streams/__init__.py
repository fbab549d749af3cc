"""DynamoDB Streams and Kinesis destinations, and their records.

Of its sibling packages it may import `requests`, `tables` and `values`.
"""
