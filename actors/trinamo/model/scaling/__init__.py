"""Auto scaling of provisioned capacity: targets with their policies and scheduled actions, and the decisions that follow.

Of its sibling packages it may import `requests` and `tables`.
"""
