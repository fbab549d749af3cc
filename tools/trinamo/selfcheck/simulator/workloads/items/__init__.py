"""Workloads of single items and batches.

Of its sibling packages it may import `streams`.
"""
