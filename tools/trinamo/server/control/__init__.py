"""Performs what the control API asks of the data: snapshots, the clock, splits, transfers of leadership.

Of its sibling packages it may import none.
"""
