"""Compares the outcomes of runs, and shows the difference in a finding.

    compare     whether two outcomes differ
    contrasts   the text that shows where they differ
    evidence    turns a verdict into a finding

Of its sibling packages it may import `records`.
"""
