"""Records and repeats calls whose SDK the test has mocked.

Of its sibling packages it may import `calls`, `isolation`, `repeating` and `timing`.
"""
