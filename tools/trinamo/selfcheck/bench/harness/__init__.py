"""How benchmarks measure: the systems, their load, and rounds.

Of its sibling packages it may import none.
"""
