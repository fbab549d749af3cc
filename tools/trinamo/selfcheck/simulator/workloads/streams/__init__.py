"""Workloads of streams and their consumers.

Of its sibling packages it may import none.
"""
