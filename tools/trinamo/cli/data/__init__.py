"""The commands that use tables and items.

Of its sibling packages it may import `common`.
"""
