"""Workloads of Query, Scan and indexes.

Of its sibling packages it may import `items`, `streams` and `tables`.
"""
