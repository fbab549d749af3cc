"""Local, global and vector indexes: their definitions, their keys and their updates.

Of its sibling packages it may import `requests`, `settings`, `tables` and `values`.
"""
