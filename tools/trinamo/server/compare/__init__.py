"""Sends each request to another endpoint too (`--compare`), and lists the answers that differ.

Of its sibling packages it may import `control`, `nodes`, `service` and `upstream`.
"""
