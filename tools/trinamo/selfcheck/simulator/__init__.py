"""The simulator: runs workloads on the simulated cluster of `trinamo.sim`, with faults of machines, networks and disks that
follow from a seed, and checks every response (docs/design/simulation.md). Begin with `run.py`.

It may import every package but `bench`.
"""
