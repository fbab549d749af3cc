"""The nodes of a cluster: where they run, their data directories, their faults, and which node gets a request.

Of its sibling packages it may import `control`, `layers` and `triggers`.
"""
