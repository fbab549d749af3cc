"""Runs the replicas of one node: starts, ticks and removes them, changes their groups' members, and lets them rejoin.

Of its sibling packages it may import `replica`, `reads`, `state` and `messages`.
"""
