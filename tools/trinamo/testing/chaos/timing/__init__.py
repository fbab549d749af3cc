"""Skips the sleeps of a repeat, and ends a test that hangs.

Of its sibling packages it may import none.
"""
