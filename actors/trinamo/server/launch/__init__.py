"""Starts and stops processes: ports, signals, and the launcher of `--processes`.

Of its sibling packages it may import `service`, `control`, `init`, `triggers`, `upstream` and `compare`.
"""
