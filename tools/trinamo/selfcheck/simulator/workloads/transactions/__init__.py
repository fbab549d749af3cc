"""Workloads of transactions.

Of its sibling packages it may import `items` and `streams`.
"""
