"""The rules of single table settings: throughput, TTL, tags, encryption and resource policies.

Of its sibling packages it may import `requests`, `tables` and `values`.
"""
