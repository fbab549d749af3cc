"""Injects the random faults of a run into machines and into the whole cluster.

Of its sibling packages it may import `checks`.
"""
