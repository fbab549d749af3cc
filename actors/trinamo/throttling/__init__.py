"""Admission control: the token buckets of tables, indexes and key ranges, and the actor that has them.

Only a cluster with `--throttling` imports it (docs/design/capacity.md). It may import `cluster` and the packages below it.
"""
