"""Keeps a repeat from affecting other repeats, other tests and other plugins.

Of its sibling packages it may import `calls`.
"""
