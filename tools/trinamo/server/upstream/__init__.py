"""Runs the service on another engine (`--upstream`), without harm to the tables that are there.

    faults → Prefix → Ownership → Forwarder, with Arns → the engine

Of its sibling packages it may import `control`, `layers` and `service`.
"""
