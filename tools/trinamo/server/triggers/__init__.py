"""Calls users' functions with the records of streams, as Lambda's event source mappings do.

Of its sibling packages it may import none.
"""
