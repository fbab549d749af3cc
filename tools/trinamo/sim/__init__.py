"""The simulator: runs whole clusters in virtual time, with faults of machines, networks and disks that follow from a seed, and
checks every answer (docs/design/simulation.md). Begin with `run.py`.

It may import every package but `testing`, `cli` and `bench`.
"""
