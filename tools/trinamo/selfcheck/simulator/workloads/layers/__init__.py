"""Workloads behind a layer, such as chaos or policies.

Of its sibling packages it may import none.
"""
