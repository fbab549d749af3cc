"""The engine that finds bugs in users' code (docs/design/finding-bugs.md). It is pure.

It may import `findings`, `access`, `permissions` and the packages below it.
"""
