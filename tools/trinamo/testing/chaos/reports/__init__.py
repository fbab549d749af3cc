"""Reports the progress and the findings of a run, across its processes.

Of its sibling packages it may import none.
"""
