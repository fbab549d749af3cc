"""Adds and disassociates the members of global tables, and removes stamps that are no longer needed.

Of its sibling packages it may import `loop` and `feed`.
"""
