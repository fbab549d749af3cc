"""The commands of `trinamo bench`: their options, and how they show a result.

Of its sibling packages it may import `benchmarks` and `harness`.
"""
