"""Layers: optional steps around every request, in front of any engine. Each has a folder, and `chain` connects them.

`callers` reads the header that says who has sent a request.
`effects` has the edits of JSON that chaos shares with the faults of an upstream.

Of its sibling packages it may import `control` and `triggers`.
"""
