"""The cluster as one service, with its control API, status and health.

Of its sibling packages it may import `control`, `layers`, `nodes`, `sandboxes` and `triggers`.
"""
