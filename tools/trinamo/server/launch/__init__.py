"""Starts and stops processes: ports, signals, and the launcher of `--processes`.

Of its sibling packages it may import `compare`, `control`, `init`, `layers`, `nodes`, `service` and `upstream`.
"""
