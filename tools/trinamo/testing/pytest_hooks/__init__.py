"""What the plugin does in a run of pytest: it finds out whether a project uses Trinamo, and gives tests the cluster.

Of its sibling packages it may import `callers`, `clusters`, `patches`, `routing`, `shared`, `side_effects` and `simulation`.
"""
