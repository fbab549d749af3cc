"""Usage: what requests have consumed, by table, index, operation and key, and what that would cost on AWS.

Operations describe what they consume as `Charge`s. The `Meter` of a process adds them up, and a `Snapshot` has the sums of all
processes. It may import `access`, `base`, `wire` and `model`.
"""
