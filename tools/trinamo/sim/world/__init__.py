"""The simulated World: clocks, disks, the network and random numbers, all of which follow from a seed.

Of its sibling packages it may import none.
"""
