"""Maintains tables: changes of their status, expiry of items, snapshots and restores.

Of its sibling packages it may import `regions`, `loop` and `feed`.
"""
