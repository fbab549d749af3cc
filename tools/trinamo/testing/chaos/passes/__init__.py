"""Runs each test as usual, and then runs the chosen tests again.

Of its sibling packages it may import `calls`, `isolation`, `mocks`, `repeating`, `reports` and `timing`.
"""
