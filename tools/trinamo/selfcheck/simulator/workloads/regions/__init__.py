"""Workloads of global tables.

Of its sibling packages it may import `items` and `streams`.
"""
