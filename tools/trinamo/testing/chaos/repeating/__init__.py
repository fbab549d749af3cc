"""Repeats a call or a whole test, as the engine orders.

Of its sibling packages it may import `calls`, `isolation` and `timing`.
"""
