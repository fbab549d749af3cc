"""Checks of a run: linearizability, transaction anomalies, and the invariants of replicas.

Of its sibling packages it may import none.
"""
