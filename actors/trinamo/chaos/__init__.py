"""The engine that finds bugs in users' code (docs/design/finding-bugs.md). It is pure.

It may import `findings`, `access` and the packages below it.
"""
