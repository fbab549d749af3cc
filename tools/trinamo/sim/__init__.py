"""A simulated cluster: real nodes in a World whose clocks, disks, network and random numbers follow from a seed.

Users' tests run on it with `simulate`, and our own workloads with `trinamo sim`.

It may import every package but `testing`, `cli`, `simulator` and `bench`.
"""
