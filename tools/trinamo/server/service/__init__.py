"""The cluster as one service, with its control API, status and health.

Of its sibling packages it may import `checkpoints`, `control`, `layers`, `nodes`, `sandboxes` and `triggers`.
"""
