"""What is measured: a module for each benchmark.

Of its sibling packages it may import `harness`.
"""
