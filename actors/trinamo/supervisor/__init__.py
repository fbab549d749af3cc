"""The supervisor of a node, and its children: the control loops that place replicas, split partitions, follow the change
feed and maintain tables.

It may import `throttling`, `cluster`, `partition`, `formats`, `s3` and the packages below them.
"""
