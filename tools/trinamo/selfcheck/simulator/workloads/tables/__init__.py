"""Workloads that change, copy and throttle whole tables.

Of its sibling packages it may import `streams`.
"""
