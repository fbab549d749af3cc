"""Patches of other libraries. They are applied when the library is imported.

Of its sibling packages it may import none.
"""
